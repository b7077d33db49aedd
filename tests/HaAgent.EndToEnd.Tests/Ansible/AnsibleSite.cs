using System.Diagnostics;
using System.Text.RegularExpressions;
using HaAgent.EndToEnd.Tests.Examples;
using HaAgent.EndToEnd.Tests.Packages;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Ansible;

/// <summary>
/// New Debian hosts named <c>node1</c> and so on at 10.0.0.1 and so on, and a controller that reaches them by SSH. All
/// of them share <c>/mnt/backup</c>.
/// </summary>
internal sealed partial class AnsibleSite : IAsyncDisposable
{
    public const string Debian12 = "bookworm";
    public const string Debian13 = "trixie";

    private const string Playbook =
        "LANG=C.UTF-8 ANSIBLE_STDOUT_CALLBACK=default ansible-playbook -i /root/inventory.yml -vvv --diff haagent.cluster.";

    public const string MountOverlay = """
        mkdir -p -m 755 "$1"/{upper,work,root}
        mount -t overlay overlay -o "lowerdir=$0,upperdir=$1/upper,workdir=$1/work" "$1/root"
        exec "${@:2}"
        """;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(20);

    private readonly TempDirectory _directory = TempDirectory.Create("ansible");
    private readonly List<DeploymentHost> _hosts = [];
    private TestNetwork? _network;

    public DeploymentHost Controller => _hosts[0];

    public TestHost ControllerNetwork => _network![Controller.Name];

    public DeploymentHost this[string name] => _hosts.Single(host => host.Name == name);

    /// <summary>Returns a block of docs/start/tutorial.md that is in this language.</summary>
    /// <param name="number">Which of those blocks, counted from 1.</param>
    public static string ReadTutorialBlock(string language, int number = 1)
    {
        var tutorial = File.ReadAllText(Checkout.GetPath("docs/start/tutorial.md"));
        return tutorial.Split($"```{language}\n")[number].Split("\n```")[0];
    }

    /// <summary>Returns the file in which the playbook has saved the strings and settings for the drivers.</summary>
    public Task<string> ReadConnectionsAsync() => Controller.RunAsync("cat ~/demo-connections.txt");

    /// <summary>Boots the hosts, and installs Ansible and the collection on the controller.</summary>
    /// <param name="packages">The directory of that collection. The default is that of the current build.</param>
    public async Task StartAsync(string suite, int hostCount, string? packages = null)
    {
        var shared = Directory.CreateDirectory(_directory.GetFilePath("shared")).FullName;
        var image = new HostImage(
            ["bash", "-ec", MountOverlay, await DebianRoots.GetSshHostAsync(suite)],
            [$"--bind={shared}:/mnt/backup", $"--bind-ro={packages ?? BuiltPackages.Directory}:/packages"]
        );
        string[] names = ["control", .. Enumerable.Range(1, hostCount).Select(number => $"node{number}")];
        _network = await TestNetwork.CreateAsync(names);
        foreach (var (index, name) in names.Index())
        {
            _hosts.Add(new(name, $"10.0.0.{(index == 0 ? 250 : index)}", _network[name], _directory.Path, image));
        }

        await Task.WhenAll(_hosts.Select(host => host.SwitchOnAsync()));
        await InstallAsync(Controller, "ansible-core postgresql-client");
        var key = await Controller.RunAsync(
            """
            LANG=C.UTF-8 ansible-galaxy collection install /packages/haagent-cluster-*.tar.gz >&2
            ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519
            printf '%s\n' 'StrictHostKeyChecking accept-new' 'ServerAliveInterval 5' >~/.ssh/config
            cat ~/.ssh/id_ed25519.pub
            """
        );
        await Task.WhenAll(
            _hosts.Select(host => host.RunAsync($"mkdir -p ~/.ssh; echo {key} >~/.ssh/authorized_keys"))
        );
    }

    /// <summary>Creates the user <c>admin</c> on all hosts. Its sudo asks for a password.</summary>
    public Task CreateAdministratorsAsync() =>
        Task.WhenAll(
            _hosts.Select(host =>
                host.RunAsync(
                    """
                    useradd --create-home --groups sudo --shell /bin/bash admin
                    chpasswd <<<admin:secret
                    cp -r ~/.ssh ~admin
                    chown -R admin: ~admin
                    """
                )
            )
        );

    public static Task InstallAsync(DeploymentHost host, string packages) =>
        host.RunAsync($"apt-get update; apt-get install --yes --no-install-recommends {packages}", Timeout);

    public Task WriteInventoryAsync(string text) =>
        File.WriteAllTextAsync(Controller.GetPath("/root/inventory.yml"), text + "\n");

    /// <summary>Writes an inventory of the cluster <c>demo</c>, with the user and the database <c>app</c>.</summary>
    public Task WriteInventoryAsync(int[] hosts, params string[] variables) =>
        WriteInventoryAsync(
            $$"""
            haagent:
              hosts: {{{string.Join(", ", hosts.Select(number => $"node{number}: {{ansible_host: 10.0.0.{number}}}"))}}}
              vars:
                haagent_cluster: demo
                haagent_users: [{name: app}]
                haagent_databases: [{name: app, owner: app}]
                {{string.Join("\n    ", variables)}}
            """
        );

    /// <summary>Runs a playbook that must succeed, and returns its output.</summary>
    /// <param name="arguments">The short name of the playbook, followed by any options.</param>
    public Task<string> RunAsync(string arguments) => RunAsync(arguments, "");

    /// <summary>Runs a command of the manual on the controller, with the password of sudo as its input.</summary>
    public async Task<string> RunAsUserAsync(string command)
    {
        var started = Stopwatch.GetTimestamp();
        var output = await Controller.RunAsync(
            $"cd; export LANG=C.UTF-8; {command} <<<secret >user.log 2>&1 || (cat user.log; false); cat user.log",
            Timeout
        );
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"{command}: {Stopwatch.GetElapsedTime(started).TotalSeconds:0} s\n{output}"
        );
        return output;
    }

    /// <summary>Runs a playbook that must fail, and returns its output.</summary>
    public Task<string> RunFailingAsync(string arguments) => RunAsync(arguments, "!");

    /// <summary>Runs a playbook that must fail with these messages before it has changed anything.</summary>
    public async Task AssertRefusedAsync(string arguments, params string[] messages)
    {
        var output = await RunFailingAsync(arguments);
        Assert.All(messages, message => Assert.Contains(message, output, StringComparison.Ordinal));
        Assert.DoesNotMatch(Changes(), output);
    }

    public async Task AssertUnchangedAsync(string arguments)
    {
        var output = await RunAsync(arguments);
        var changed = output.Split("\nTASK ").Where(task => task.Contains("\nchanged: ", StringComparison.Ordinal));
        Assert.False(Changes().IsMatch(output), string.Join('\n', changed));
    }

    /// <summary>Kills a playbook when it begins a task or a handler.</summary>
    public Task InterruptAsync(string arguments, string task) =>
        Controller.RunAsync(
            $"""
            set -m
            : >~/run.log
            {Playbook}{arguments} >>~/run.log 2>&1 &
            tail --pid $! -n +1 -f ~/run.log | grep -qF ': {task}]' || (tail -n 80 ~/run.log; false)
            kill -KILL -- -$!
            """,
            Timeout
        );

    /// <summary>Upgrades to a copy of the package that has the version 999.</summary>
    public async Task UpgradeAgentsAsync()
    {
        await Controller.RunAsync(
            """
            dpkg-deb --raw-extract /packages/haagent_*_amd64.deb ~/newer
            sed -i 's/^Version:.*/Version: 999/' ~/newer/DEBIAN/control
            dpkg-deb -Znone --build ~/newer
            """
        );
        await RunAsync("upgrade_agent -e haagent_package=/root/newer.deb");
    }

    public async Task<DeploymentHost> GetLeaderAsync(string observer) =>
        this[await this[observer].RunAsync(@"haagentctl list -f tsv | grep -P '\tLeader\t' | cut -f2")];

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_hosts.Select(host => host.DisposeAsync().AsTask()));
        if (_network is not null)
        {
            await _network.DisposeAsync();
        }

        _directory.Dispose();
    }

    private async Task<string> RunAsync(string arguments, string negation)
    {
        var started = Stopwatch.GetTimestamp();
        var output = await Controller.RunAsync(
            $"""
            {negation} {Playbook}{arguments} >~/run.log 2>&1 || (tail -n 150 ~/run.log; false)
            tee -a ~/all.log <~/run.log
            """,
            Timeout
        );
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"{arguments}: {Stopwatch.GetElapsedTime(started).TotalSeconds:0} s"
        );
        return output;
    }

    [GeneratedRegex(@"ok=\d+ +changed=[1-9]")]
    private static partial Regex Changes();
}
