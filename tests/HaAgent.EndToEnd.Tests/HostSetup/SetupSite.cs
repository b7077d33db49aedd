using System.Diagnostics;
using HaAgent.EndToEnd.Tests.Ansible;
using HaAgent.EndToEnd.Tests.Examples;
using HaAgent.EndToEnd.Tests.Packages;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.HostSetup;

/// <summary>
/// New Debian hosts named <c>node1</c> and so on at 10.0.0.1 and so on, and a host for clients. All of them share
/// <c>/mnt/backup</c>, and have the package in <c>/root</c>.
/// </summary>
internal sealed class SetupSite : IAsyncDisposable
{
    public const string NewClusterPage = "docs/start/new-cluster.md";
    public const string Etcdctl =
        "etcdctl --cacert /etc/haagent/tls/ca.crt --cert /etc/haagent/tls/etcd-root.pem --key /etc/haagent/tls/etcd-root.pem";

    /// <summary>
    /// Kills the command in each step that it has not begun before, and runs it again, until it succeeds.
    /// </summary>
    private const string KillInEachStep = """
        set +x
        : >~/seen
        while true; do
          setsid bash -c "exec $command --yes" >~/output 2>&1 &
          until step=$(sed -n 's/^\[[0-9/]*\] //p' ~/output | grep -vxFf ~/seen | head -n 1); [ "$step" ] || ! kill -0 $! 2>/dev/null; do
            sleep 0.02
          done
          grep -qE '^\[([0-9]+)/\1\]' ~/output || sleep 0.15
          [ -z "$step" ] || kill -KILL -- -$! 2>/dev/null || true
          echo "$step" >>~/seen
          wait $! 2>/dev/null && break || [ $? = 137 ] || { cat ~/seen ~/output; exit 1; }
        done
        echo "Killed in $(grep -c . ~/seen) steps."
        cat ~/output
        """;

    /// <summary>Hashes all that a refused command must leave as it is.</summary>
    private const string HashHost = """
        find /etc/haagent /etc/systemd/system /etc/postgresql /var/lib/haagent -type f -exec sha256sum {} + 2>/dev/null | sort || true
        systemctl show --property=InvocationID etcd haagent 'postgresql@*'
        """;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(10);

    private readonly TempDirectory _directory = TempDirectory.Create("setup");
    private readonly List<DeploymentHost> _hosts = [];
    private TestNetwork? _network;

    public DeploymentHost Client => _hosts[0];

    public IReadOnlyList<DeploymentHost> Servers => _hosts[1..];

    public DeploymentHost this[string name] => _hosts.Single(host => host.Name == name);

    public static void Print(string text) => TestContext.Current.TestOutputHelper?.WriteLine(text);

    /// <summary>Boots the hosts.</summary>
    /// <param name="packages">What to install on each server.</param>
    public async Task StartAsync(
        string suite,
        int count,
        string packages = "./haagent_*.deb postgresql etcd-server etcd-client"
    )
    {
        var shared = Directory.CreateDirectory(_directory.GetFilePath("shared")).FullName;
        var image = new HostImage(
            ["bash", "-ec", AnsibleSite.MountOverlay, await DebianRoots.GetSshHostAsync(suite)],
            [$"--bind={shared}:/mnt/backup", $"--bind-ro={BuiltPackages.Directory}:/packages"]
        );
        string[] names = ["client", .. Enumerable.Range(1, count).Select(number => $"node{number}")];
        _network = await TestNetwork.CreateAsync(names);
        foreach (var (index, name) in names.Index())
        {
            _hosts.Add(new(name, $"10.0.0.{(index == 0 ? 250 : index)}", _network[name], _directory.Path, image));
        }

        await Task.WhenAll(_hosts.Select(host => host.SwitchOnAsync()));
        await Task.WhenAll(
            _hosts.Select(host =>
                host.RunAsync(
                    $"""
                    cd; cp /packages/haagent_*_amd64.deb .
                    echo 'APT::Install-Recommends false;' >/etc/apt/apt.conf.d/test
                    apt-get update; apt-get install --yes {(host == Client ? "postgresql-client" : packages)}
                    """,
                    Timeout
                )
            )
        );
        if (Environment.GetEnvironmentVariable("HAAGENT_TEST_ETCD") is { Length: > 0 } directory)
        {
            await Task.WhenAll(Servers.Select(host => ReplaceEtcdAsync(host, Path.Join(directory, "etcd"))));
        }
    }

    /// <summary>Creates the cluster <c>demo</c> on the first hosts.</summary>
    public async Task CreateClusterAsync(int count)
    {
        await RunAsync("node1", "haagent init demo");
        foreach (var host in Servers.Take(count).Skip(1))
        {
            await RunAsync(host.Name, $"haagent join {await GetTokenAsync("node1")}");
        }
    }

    public Task<string> GetTokenAsync(string host) => this[host].RunAsync("haagent token");

    /// <summary>Runs commands that must succeed, answers their questions with yes, and returns their output.</summary>
    public async Task<string> RunAsync(string host, string commands)
    {
        var started = Stopwatch.GetTimestamp();
        var output = await this[host].RunAsync($"cd; {{ {commands}\n}} < <(yes)", Timeout);
        Print($"{host}# {commands.Trim()}\n({Stopwatch.GetElapsedTime(started).TotalSeconds:0.0} s)\n{output}\n");
        return output;
    }

    /// <summary>
    /// Runs the commands of a section of the manual. Each <c>TOKEN</c> becomes one that node1 has printed.
    /// </summary>
    public async Task<string> FollowAsync(string page, string heading)
    {
        var output = "";
        var tokens = new Queue<string>();
        foreach (var (hosts, script) in new DeploymentPage(page).GetSteps(heading))
        {
            foreach (var host in hosts)
            {
                output = await RunAsync(
                    host,
                    script.Contains("TOKEN", StringComparison.Ordinal)
                        ? script.Replace("TOKEN", tokens.Dequeue(), StringComparison.Ordinal)
                        : script
                );
                ListTokens(output).ForEach(tokens.Enqueue);
            }
        }

        return output;
    }

    public static List<string> ListTokens(string output) =>
        [.. output.Split().Where(word => word.StartsWith("ha1-", StringComparison.Ordinal))];

    /// <summary>Runs a command to its end, but kills it once in each of its steps.</summary>
    public async Task<string> RunWithKillsAsync(string host, string command)
    {
        var output = await this[host].RunAsync($"command={ShellText.Quote(command)}\n{KillInEachStep}", Timeout);
        Print($"{host}# {command}\n{output}\n");
        Assert.DoesNotContain("Killed in 0 steps", output, StringComparison.Ordinal);
        return output;
    }

    /// <summary>Runs a command that must fail with a message, and must not change its host.</summary>
    public async Task AssertRefusedAsync(string host, string command, string message)
    {
        var before = await this[host].RunAsync(HashHost);
        var output = await RunAsync(host, $"! {command} 2>&1");
        Assert.Contains(message, output, StringComparison.Ordinal);
        Assert.Contains("Nothing was changed", output, StringComparison.Ordinal);
        Assert.Equal(before, await this[host].RunAsync(HashHost));
    }

    /// <summary>Runs a command with <c>--dry-run</c>, which must succeed and must not change its host.</summary>
    public async Task AssertDryRunAsync(string host, string command)
    {
        var before = await this[host].RunAsync(HashHost);
        Assert.Contains("Nothing was changed", await RunAsync(host, $"{command} --dry-run"), StringComparison.Ordinal);
        Assert.Equal(before, await this[host].RunAsync(HashHost));
    }

    /// <summary>Starts clients with the printed options, and with the addresses of all servers.</summary>
    /// <param name="password">
    /// Null for the one that <c>init</c> has generated. The clients then verify the server.
    /// </param>
    public async Task<PsqlClients> StartClientsAsync(string? password = null)
    {
        var tls = "";
        if (password is null)
        {
            File.Copy(this["node1"].GetPath("/etc/haagent/tls/ca.crt"), Client.GetPath("/root/ca.crt"));
            password = await this["node1"].RunAsync("cat /etc/haagent/passwords/app");
            tls = "&sslmode=verify-full&sslrootcert=/root/ca.crt";
        }

        var hosts = string.Join(',', Servers.Select(host => host.Address));
        const string Options =
            "connect_timeout=2&keepalives_idle=2&keepalives_interval=1&keepalives_count=3&tcp_user_timeout=5000";
        var clients = new PsqlClients(
            Client,
            $"postgresql://app@{hosts}/app?target_session_attrs=read-write&{Options}{tls}",
            password
        );
        await clients.StartAsync();
        return clients;
    }

    /// <summary>Returns the first member with a role, once that many standbys stream and one is synchronous.</summary>
    public async Task<DeploymentHost> FindAsync(string role, int standbys = 2, string ctl = "haagentctl")
    {
        var observer = Servers.First(host => host.IsOn);
        await observer.WaitUntilAsync(
            $"{ctl} list -f tsv >~/list; test $(grep -cP '\\tstreaming\\t' ~/list) = {standbys}; grep 'Sync Standby' ~/list"
        );
        return this[await observer.RunAsync($"grep -m1 -P '\\t{role}\\t' ~/list | cut -f2")];
    }

    private static async Task ReplaceEtcdAsync(DeploymentHost host, string program)
    {
        File.Copy(program, host.GetPath("/root/etcd"));
        Print(
            await host.RunAsync(
                """
                [ -e /usr/bin/etcd ] || exit 0
                systemctl stop etcd; rm -r /var/lib/etcd/default; install /root/etcd /usr/bin; systemctl start etcd
                etcd --version
                """
            )
        );
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_hosts.Select(host => host.DisposeAsync().AsTask()));
        if (_network is not null)
        {
            await _network.DisposeAsync();
        }

        _directory.Dispose();
    }
}
