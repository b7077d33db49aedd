using System.Globalization;
using System.Text.RegularExpressions;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.Examples;

/// <summary>
/// Runs a directory of <c>packaging/examples</c> as docs/deploy/examples.md describes it: with the unchanged
/// files, the commands on the example's page, and the systemd units of the packages.
/// </summary>
internal sealed partial class ReferenceDeployment : IAsyncDisposable
{
    private const string GatewayName = "client";
    private const string SecretsSection = "Create the secrets";
    private const string InstalledExamples = "/usr/share/haagent/examples";

    private static readonly string Examples = Path.Join(Checkout.RootDirectory, "packaging/examples");
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private readonly TempDirectory _directory = TempDirectory.Create("example");
    private readonly string _name;
    private readonly DeploymentPage _page;
    private readonly TestNetwork _network;
    private readonly HostSoftware _software;
    private readonly ClientGateway _gateway;

    private ReferenceDeployment(string name, TestNetwork network, HostSoftware software)
    {
        _name = name;
        _network = network;
        _software = software;
        _page = new DeploymentPage($"packaging/examples/{name}/README.md");
        _gateway = new ClientGateway(network[GatewayName], _directory.Path);
        Hosts =
        [
            .. ReadHosts(name)
                .Select(host => new DeploymentHost(
                    host.Name,
                    host.Address,
                    network[host.Name],
                    _directory.Path,
                    software.Image
                )),
        ];
    }

    public IReadOnlyList<DeploymentHost> Hosts { get; }

    /// <summary>The directory with the journal of each host.</summary>
    public string LogDirectory => _directory.Path;

    /// <summary>The password of the role <c>app</c>, which exists after <see cref="InstallAsync"/>.</summary>
    public string AppPassword => File.ReadAllText(Path.Join(WorkingCopy, "passwords/app")).TrimEnd();

    /// <summary>The operator's copy of the example.</summary>
    private string WorkingCopy => _directory.GetFilePath("example");

    public DeploymentHost this[string name] => Hosts.Single(host => host.Name == name);

    /// <summary>Creates the network, but starts no host. Skips the test if this machine cannot run it.</summary>
    public static async Task<ReferenceDeployment> CreateAsync(string name)
    {
        if (await TestNetwork.GetUnavailableReasonAsync() is { } reason)
        {
            Assert.Skip(reason);
        }

        // Each of these properties fails with the name of the package if its program is missing.
        _ = (InstalledPrograms.SystemdNspawn, InstalledPrograms.Etcd, InstalledPrograms.HaProxy);
        _ = (InstalledPrograms.Keepalived, InstalledPrograms.PgBackRest);

        var agentFile = Directory.GetFiles(Path.Join(Examples, name), "haagent.yml", SearchOption.AllDirectories)[0];
        var configuration = await File.ReadAllTextAsync(agentFile);
        var software = new HostSoftware(
            int.Parse(PostgresMajor().Match(configuration).Value, CultureInfo.InvariantCulture),
            configuration.Contains("\nconsul:", StringComparison.Ordinal) ? InstalledPrograms.Consul : null
        );
        var network = await TestNetwork.CreateAsync([GatewayName, .. ReadHosts(name).Select(host => host.Name)]);
        return new ReferenceDeployment(name, network, software);
    }

    /// <summary>Boots the hosts, copies the files to them, and runs the page's section "Install".</summary>
    /// <param name="edits">A script that changes the operator's copy of the example.</param>
    public async Task InstallAsync(string edits)
    {
        await _gateway.ConnectAsync();
        await RunOnWorkstationAsync($"cp -r {ShellText.Quote(Path.Join(Examples, _name))}/. .\n{edits}");
        await RunOnWorkstationAsync(_page.GetSteps(SecretsSection).Single().Script);

        await Task.WhenAll(Hosts.Select(PrepareAsync));
        await RunSectionAsync("Install");
    }

    /// <summary>Runs each shell block of a section of the page, on all of the block's hosts at the same time.</summary>
    /// <param name="variables">Assignments of the shell variables that the page asks the operator to set.</param>
    /// <param name="page">Another page than that of the example.</param>
    /// <remarks>A block whose first line ends with "one at a time:" runs on one host after the other.</remarks>
    public async Task RunSectionAsync(string heading, string variables = "", DeploymentPage? page = null)
    {
        foreach (var (hosts, script) in (page ?? _page).GetSteps(heading))
        {
            Assert.NotEmpty(hosts);
            var isSequential = script.Split('\n')[0].EndsWith("one at a time:", StringComparison.Ordinal);
            foreach (var batch in hosts.Chunk(isSequential ? 1 : hosts.Count))
            {
                await Task.WhenAll(batch.Select(host => RunStepAsync(host, $"{variables}\n{script}")));
            }
        }
    }

    /// <summary>Returns a connection string with which the test process reaches <c>ADDRESS:PORT</c>.</summary>
    /// <remarks>It has the application's role and database.</remarks>
    public async Task<NpgsqlConnectionStringBuilder> ExposeAsync(string target)
    {
        var (address, port) = await _gateway.OpenAsync(target);
        return new NpgsqlConnectionStringBuilder
        {
            Host = address,
            Port = port,
            Database = "app",
            Username = "app",
            Password = AppPassword,
            GssEncryptionMode = GssEncryptionMode.Disable,
            Pooling = false,
            Timeout = 5,
            CommandTimeout = 25, // longer than a pooler may hold a client
            CancellationTimeout = -1,
        };
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(Hosts.Select(host => host.DisposeAsync().AsTask()));
        await _gateway.DisposeAsync();
        await _network.DisposeAsync();
        _directory.Dispose();
    }

    private static IEnumerable<(string Address, string Name)> ReadHosts(string example) =>
        File.ReadLines(Path.Join(Examples, example, "hosts"))
            .Select(line => line.Split(' '))
            .Select(fields => (fields[0], fields[1]));

    /// <summary>Runs a shell block of the manual, and appends it and its output to a transcript file.</summary>
    private async Task RunStepAsync(string host, string script)
    {
        var output = await this[host].RunAsync(script);
        TestArtifacts.AppendLine($"{_name}-transcript.txt", $"{script}# Output on {host}:\n{output}");
    }

    private async Task PrepareAsync(DeploymentHost host)
    {
        await host.SwitchOnAsync();
        await RunOnWorkstationAsync(
            $"""
            for directory in all {host.Role} {host.Name}; do
              [[ ! -d $directory ]] || cp -r "$directory"/* {host.GetPath("/etc")}
            done
            # As after an installation of Debian, the host's own name resolves to a loopback address.
            printf '127.0.0.1 localhost\n127.0.1.1 {host.Name}\n' >{host.GetPath("/etc/hosts")}
            grep -vw {host.Name} hosts >>{host.GetPath("/etc/hosts")}
            """
        );
        await host.RunAsync($"{_software.InstallScript}\nsystemctl daemon-reload");
    }

    /// <summary>Runs a bash script in the operator's copy of the example.</summary>
    public async Task RunOnWorkstationAsync(string script)
    {
        script = script.Replace(InstalledExamples, ShellText.Quote(Examples));
        string[] arguments = ["-euc", $"umask 022; mkdir -p \"$0\"; cd \"$0\"\n{script}", WorkingCopy];
        (await CommandRunner.RunAsync("bash", arguments, Timeout)).EnsureSuccess();
    }

    [GeneratedRegex(@"(?<=/usr/lib/postgresql/)\d+")]
    private static partial Regex PostgresMajor();
}
