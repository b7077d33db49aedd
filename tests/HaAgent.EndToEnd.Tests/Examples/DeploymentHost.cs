using System.Text.RegularExpressions;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Examples;

/// <summary>A host with its own disk, network interface and systemd.</summary>
/// <param name="directory">The directory for the disk, and for the journal of all boots in <c>NAME.log</c>.</param>
internal sealed class DeploymentHost(string name, string address, TestHost network, string directory, HostImage image)
    : IAsyncDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private SystemdHost? _system;

    public string Name => name;

    public string Address => address;

    /// <summary>The name without its number, such as <c>db</c>.</summary>
    public string Role => name[..^1];

    public bool IsOn => _system is not null;

    private string LogFile => Path.Join(directory, $"{name}.log");

    private SystemdHost System => _system ?? throw new InvalidOperationException($"{name} is switched off.");

    /// <summary>Boots the host, which starts its enabled services.</summary>
    public async Task SwitchOnAsync()
    {
        // A reboot loses floating addresses.
        await RunIpAsync("address", "flush", "dev", "eth0");
        await RunIpAsync("address", "add", $"{address}/24", "dev", "eth0");
        await RunIpAsync("link", "set", "eth0", "up");

        var disk = Path.Join(directory, name);
        _system = new SystemdHost();
        await _system.StartAsync(
            [
                $"--directory={disk}/root",
                $"--hostname={name}",
                $"--network-namespace-path=/run/netns/{network.Namespace}",
                "--capability=CAP_NET_ADMIN",
                .. image.Options,
                "systemd.unit=multi-user.target",
                "systemd.show_status=false",
            ],
            wrapper: ["unshare", "--mount", .. image.MountCommand, disk],
            LogFile
        );
    }

    public Task DisconnectAsync() => RunIpAsync("link", "set", "eth0", "down");

    /// <summary>Cuts the power. The other hosts receive nothing more, not even the end of a connection.</summary>
    public async Task SwitchOffAsync()
    {
        await DisconnectAsync();
        await DisposeAsync();
    }

    /// <summary>Returns the path by which the machine reaches a file of this host.</summary>
    public string GetPath(string path) => System.GetPath(path);

    /// <inheritdoc cref="SystemdHost.RunAsync"/>
    public Task<string> RunAsync(string script, TimeSpan? timeout = null) => System.RunAsync(script, timeout);

    /// <inheritdoc cref="SystemdHost.WaitUntilAsync"/>
    public Task WaitUntilAsync(string script) => System.WaitUntilAsync(script);

    /// <summary>Runs SQL as the superuser in the database <c>app</c> of this host, and returns its output.</summary>
    public Task<string> QueryAsync(string sql) =>
        RunAsync($"runuser -u postgres -- psql -XAtq -v ON_ERROR_STOP=1 -c {ShellText.Quote(sql)} app");

    /// <summary>Sends SIGKILL to all processes of a service, and keeps systemd from restarting it.</summary>
    public Task KillAndKeepDownAsync(string service) =>
        RunAsync($"systemctl kill --signal=KILL {service}; systemctl stop {service}");

    public async Task<bool> HasAddressAsync(string floatingAddress) =>
        IsOn && (await RunIpAsync("-oneline", "address", "show", "to", floatingAddress)).Length > 0;

    /// <summary>Returns whether the journal of any boot has a match of a regular expression.</summary>
    public bool HasLogged(string pattern) => Regex.IsMatch(File.ReadAllText(LogFile), pattern);

    public Task WaitForLogAsync(string pattern) =>
        Eventually.HoldsAsync($"{name} logs \"{pattern}\"", Timeout, () => HasLogged(pattern));

    public async ValueTask DisposeAsync()
    {
        if (_system is { } system)
        {
            _system = null;
            await system.DisposeAsync();
        }
    }

    private async Task<string> RunIpAsync(params string[] arguments) =>
        (await CommandRunner.RunAsync(InstalledPrograms.Ip, ["-n", network.Namespace, .. arguments], Timeout))
            .EnsureSuccess()
            .Out;
}
