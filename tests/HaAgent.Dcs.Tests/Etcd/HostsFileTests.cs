using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using HaAgent.Dcs.Contracts;
using HaAgent.Dcs.Etcd;
using HaAgent.Dcs.Etcd.Options;
using HaAgent.Dcs.Etcd.Survey;
using HaAgent.Dcs.Tests.Support;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Tests.Etcd;

/// <summary>Tests how <c>hosts_file</c> is read, and how the agent keeps it current.</summary>
public sealed class HostsFileTests : IDisposable
{
    /// <summary>Much less than the interval of the periodic refresh.</summary>
    private static readonly TimeSpan RefreshTimeout = TimeSpan.FromSeconds(15);

    private readonly TempDirectory _directory = TempDirectory.Create("hosts-file");
    private readonly WarningLog _log = new();

    private static CancellationToken Cancellation => EtcdTestAgent.Cancellation;

    private static Instant Deadline => Instant.Now(TimeProvider.System) + EtcdTestAgent.WaitTimeout;

    private string HostsFile => _directory.GetFilePath("etcd-hosts");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void ReadsAddresses_AndAddsThemToHosts()
    {
        File.WriteAllText(HostsFile, "\uFEFF# etcd\r\na:1\r\n\r\n [::1]:2 # local\r\nb\r\n");

        var endpoints = Read(hosts: "c:3,a:1").Endpoints.Select(url => url.Authority);

        Assert.Equal(["c:3", "a:1", "[::1]:2", "b:2379"], endpoints);
    }

    [Theory]
    [InlineData(null, "does not exist")]
    [InlineData("# none\n", "lists no address")]
    [InlineData("a:1\nhttp://b:2\n", "line 2")]
    [InlineData("a:1,b:2\n", "line 1")]
    [InlineData("a:99999\n", "line 1")]
    public void RejectsUnusableFile_UnlessHostsIsSet(string? content, string problem)
    {
        if (content is not null)
        {
            File.WriteAllText(HostsFile, content);
        }

        var error = Assert.Throws<ConfigurationException>(() => Read());

        Assert.Contains(problem, error.Message, StringComparison.Ordinal);
        Assert.Contains(HostsFile, error.Message, StringComparison.Ordinal);
        Assert.Single(Read(hosts: "c:3").Endpoints);
    }

    [Fact]
    public void KeepsFileOfRecovery_WhenTheOldVoterResponds()
    {
        File.WriteAllText(HostsFile, "db2:2379\n");
        Uri voter = new("http://db1:2379");

        Assert.Null(Read().HostsFile!.Update([voter, new("http://db2:2379")], responder: [voter]));
        Assert.Equal("db2:2379\n", File.ReadAllText(HostsFile));
    }

    [Fact]
    public async Task StoresLearnerAfterReload_AndSkipsIt()
    {
        await using var etcd = await StartEtcdAsync();
        File.WriteAllLines(HostsFile, [etcd.Hosts]);
        await using var agent = await StartAgentAsync(Read());
        await using var learner = await etcd.AddLearnerAsync(_directory.Path);
        await WaitUntilAsync("the learner has started", async () =>
            (await EtcdCtl.RunAsync(etcd.Hosts, "member", "list")).Contains(learner.Endpoint, StringComparison.Ordinal)
        );

        await agent.ReloadAsync(new EtcdBackend(Read()), Cancellation);

        await WaitForFileAsync(etcd.Hosts, learner.Endpoint);
        Assert.Equal("644", Convert.ToString((int)File.GetUnixFileMode(HostsFile), 8));

        File.WriteAllLines(HostsFile, [learner.Endpoint, etcd.Hosts]);
        var options = Read();
        await using var restarted = await StartAgentAsync(options);
        Assert.Equal(LeaseOutcome.Held, (await restarted.AcquireAsync(null, Deadline, Cancellation)).Outcome);
        await using var ctl = new EtcdBackend(options).OpenForOperator(TimeProvider.System);
        Assert.IsType<DcsReading.Available>(await ctl.ReadFreshAsync(Deadline, Cancellation));
        var survey = await new EtcdSurveyor(options, TimeProvider.System, Cancellation).RunAsync();
        Assert.Equal(new DcsServerState(etcd.Hosts, IsHealthy: true), Assert.Single(survey.Servers));
        Assert.Null(survey.Split);
        Assert.Empty((await new EtcdBackend(options).CheckServersAsync(TimeProvider.System, Cancellation)).Errors);
        await WaitForFileAsync(etcd.Hosts, learner.Endpoint);

        // An old version of etcd causes the only warning.
        Assert.All(_log.Warnings, line => Assert.Contains("3.4", line, StringComparison.Ordinal));
    }

    [Fact]
    public async Task StoresNothing_UntilEtcdHasTheCluster()
    {
        await using var etcd = await EtcdServers.StartAsync();
        await using var agent = await StartAgentAsync(Read(etcd.Hosts));
        await Task.Delay(TimeSpan.FromSeconds(1), Cancellation);
        Assert.False(File.Exists(HostsFile));

        await agent.CreateAsync(DcsRecord.Initialize, "7", Deadline, Cancellation);
        await agent.ReloadAsync(new EtcdBackend(Read(etcd.Hosts)), Cancellation);

        await WaitForFileAsync(etcd.Hosts);
    }

    [Fact]
    public async Task LogsOnce_WhenFileCannotBeWritten()
    {
        await using var etcd = await StartEtcdAsync();
        Directory.CreateDirectory(HostsFile);
        await using var agent = await StartAgentAsync(Read(etcd.Hosts));
        await WaitUntilAsync("the failure is logged", () => Task.FromResult(CountWarnings() > 0));

        await agent.ReloadAsync(new EtcdBackend(Read(etcd.Hosts)), Cancellation);
        await Task.Delay(TimeSpan.FromSeconds(1), Cancellation);

        Assert.Equal(LeaseOutcome.Held, (await agent.AcquireAsync(null, Deadline, Cancellation)).Outcome);
        Assert.Equal(1, CountWarnings());

        int CountWarnings() => _log.Warnings.Count(line => line.Contains(HostsFile, StringComparison.Ordinal));
    }

    private static async Task<EtcdServers> StartEtcdAsync()
    {
        var etcd = await EtcdServers.StartAsync();
        await etcd.WriteAsync("/service/batman/initialize", "7");
        return etcd;
    }

    private static Task WaitUntilAsync(string what, Func<Task<bool>> condition) =>
        Eventually.HoldsAsync(what, RefreshTimeout, condition, Cancellation);

    private Task WaitForFileAsync(params string[] lines) =>
        WaitUntilAsync("the file is current", () =>
            Task.FromResult(File.Exists(HostsFile) && File.ReadAllLines(HostsFile).SequenceEqual(lines))
        );

    private EtcdOptions Read(string? hosts = null) =>
        EtcdOptions.Read(new JsonObject { ["hosts_file"] = HostsFile, ["hosts"] = hosts }, "batman", null, "a");

    private async Task<IAgentDcs> StartAgentAsync(EtcdOptions options)
    {
        var backend = new EtcdBackend(options).WithRecordedMark(default, previousClusterId: 0);
        var agent = backend.Start(HaSettings.Default.Timing, TimeProvider.System, new Random(7), _log);
        Assert.IsType<DcsReading.Available>(await agent.ReadAsync(Deadline, Cancellation));
        return agent;
    }

    private sealed class WarningLog : ILogger
    {
        public ConcurrentQueue<string> Warnings { get; } = new();

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        ) => Warnings.Enqueue(formatter(state, exception));
    }
}
