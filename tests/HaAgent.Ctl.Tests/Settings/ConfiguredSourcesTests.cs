using HaAgent.Ctl.Interaction;
using HaAgent.Ctl.Settings;
using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Settings;

public sealed class ConfiguredSourcesTests : IDisposable
{
    private const string NoDcsError =
        "Error: Can not find suitable configuration of distributed configuration store\nAvailable implementations: consul, etcd, etcd3, kubernetes, zookeeper\n"
        + "The configuration has no DCS section: add an etcd3 section with hosts or a consul section with host, or use --dcs-url etcd3://HOST:2379 or consul://HOST:8500.\n";

    private readonly CtlTestDirectory _directory = new();
    private readonly Dictionary<string, string> _environment;

    public ConfiguredSourcesTests() => _environment = new() { ["HOME"] = _directory.Path };

    [Fact]
    public async Task Fails_WhenFileFromOptionIsMissing()
    {
        var result = await RunAsync("-c", "/nowhere.yaml", "list", "batman");
        Assert.Equal(
            (
                1,
                "",
                "Error: Provided config file /nowhere.yaml not existing or no read rights. Check the -c/--config-file parameter\n"
            ),
            (result.ExitCode, result.Out, result.Error)
        );
    }

    [Theory]
    [InlineData("HAAGENTCTL_CONFIG_FILE")]
    [InlineData("PATRONICTL_CONFIG_FILE")]
    public async Task Fails_WhenFileFromVariableIsMissing(string variable)
    {
        _environment[variable] = "/nowhere.yaml";
        var result = await RunAsync("list", "batman");
        Assert.StartsWith(
            "Error: Provided config file /nowhere.yaml not existing or no read rights.",
            result.Error,
            Ordinal
        );
        Assert.Equal(1, result.ExitCode);
    }

    [Fact]
    public async Task Fails_WhenNoDcsIsConfigured()
    {
        var result = await RunAsync("list", "batman");
        Assert.Equal((1, "", NoDcsError), (result.ExitCode, result.Out, result.Error));
    }

    [Theory]
    [InlineData("consul: {}", "The consul section is empty:")]
    [InlineData("exhibitor: {hosts: ['127.0.0.1:2181']}\nraft: {data_dir: a}", "uses exhibitor and raft,")]
    [InlineData("etcd3: {}", "The etcd3 section is empty:")]
    public async Task SuggestsFix_WhenDcsIsUnsupported(string section, string expected)
    {
        var result = await RunAsync("-c", _directory.Write("other.yaml", section + "\n"), "list", "batman");
        Assert.Equal(1, result.ExitCode);
        Assert.Contains(expected, result.Error, Ordinal);
        Assert.Contains("--dcs-url etcd3://HOST:2379", result.Error, Ordinal);
    }

    [Fact]
    public async Task PrintsOwnVersionWithoutConfiguration()
    {
        var result = await RunAsync("-c", "/nowhere.yaml", "version");
        Assert.Equal((0, "haagentctl version 0.0.0\n"), (result.ExitCode, result.Out));
    }

    [Fact]
    public async Task Fails_WhenFileIsNotValidYaml()
    {
        var result = await RunAsync("-c", _directory.Write("bad.yaml", "scope: [\n"), "list", "batman");
        Assert.Equal(1, result.ExitCode);
        Assert.StartsWith("Error: ", result.Error, Ordinal);
        Assert.Contains("bad.yaml", result.Error, Ordinal);
    }

    [Fact]
    public async Task UsesFileWithHighestPrecedence()
    {
        Directory.CreateDirectory(Path.Combine(_directory.Path, ".config", "patroni"));
        Directory.CreateDirectory(Path.Combine(_directory.Path, ".config", "haagent"));
        _directory.Write(".config/patroni/patronictl.yaml", "scope: second\n");
        Assert.Equal("second", Load().Scope);
        _directory.Write(".config/haagent/haagentctl.yaml", "scope: first\n");
        Assert.Equal("first", Load().Scope);
        _environment["PATRONICTL_CONFIG_FILE"] = _directory.Write("named.yaml", "scope: named\n");
        Assert.Equal("named", Load().Scope);
        _environment["HAAGENTCTL_CONFIG_FILE"] = _directory.Write("ours.yaml", "scope: ours\n");
        Assert.Equal("ours", Load().Scope);
        Assert.Equal("option", Load(file: _directory.Write("option.yaml", "scope: option\n")).Scope);
    }

    [Fact]
    public void ReadsEnvironment_WhenThereIsNoFile()
    {
        _environment["PATRONI_SCOPE"] = "batman";
        _environment["PATRONI_CTL_INSECURE"] = "on";
        var settings = Load();
        Assert.Equal(("batman", true), (settings.Scope, settings.ReadTls().Insecure));
    }

    [Theory]
    [InlineData("foo://x", "Unknown dcs scheme: foo")]
    [InlineData("etcd3://x:port", "-d/--dcs-url = 'etcd3://x:port': ")]
    public async Task RejectsInvalidDcsUrl(string url, string error)
    {
        var result = await RunAsync("-d", url, "list", "batman");
        Assert.StartsWith("Error: " + error, result.Error, Ordinal);
        Assert.Equal((1, ""), (result.ExitCode, result.Out));
    }

    [Fact]
    public async Task DcsUrlOverridesConfiguredDcs()
    {
        var result = await RunAsync("-d", "exhibitor://x", "list", "batman");
        Assert.Contains("uses exhibitor,", result.Error, Ordinal);
        _environment["DCS_URL"] = "exhibitor://y";
        _environment["PATRONI_ETCD3_HOST"] = "localhost";
        Assert.Contains("uses exhibitor,", (await RunAsync("list", "batman")).Error, Ordinal);
    }

    public void Dispose() => _directory.Dispose();

    private CtlSettings Load(string? file = null)
    {
        var log = new CtlLog(TextWriter.Null, TimeProvider.System, _ => null);
        return new ConfiguredSources(_environment, TimeProvider.System).LoadSettings(
            new GlobalOptions(file, DcsUrl: null, Insecure: false),
            log
        );
    }

    private Task<CtlRunResult> RunAsync(params string[] arguments) =>
        new InProcessCtl
        {
            Sources = new ConfiguredSources(_environment, TimeProvider.System),
            Environment = _environment,
        }.RunAsync(arguments);
}
