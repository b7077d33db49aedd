using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Doctor;

/// <summary>Breaks each source of an answer in turn. The very next run of doctor must not answer "yes".</summary>
public class AnswerSourceTests : DoctorTestBase
{
    /// <summary>The lease outlasts each fault, so that no failover ends it.</summary>
    private static readonly ClusterOptions Options = new()
    {
        UseWitness = false,
        TtlSeconds = 120,
        LoopWaitSeconds = 2,
        DcsOverrides = Json("""{"haagent": {"silence": {"dcs_no_redundancy": "a test"}}}"""),
    };

    [Fact]
    public async Task WritesNeedTheProbeAndTheLogin()
    {
        await using var haproxy = new HaProxyInstance();
        var leader = await StartAsync(Options with { Nodes = 1 });
        await WaitForAsync(report =>
            report.GetReason("writes").Contains("not known", StringComparison.Ordinal) ? [] : ["no address"]
        );
        await leader.QueryAsync("CREATE ROLE app LOGIN PASSWORD 'app'");
        await StartProxyAsync();
        var connecting = leader.Configuration.WithSetting(
            "haagent.client_addresses",
            new JsonArray($"127.0.0.1:{haproxy.WritePort}")
        );
        Reload(leader, connecting);
        Assert.Contains(
            "no login was tried",
            (await WaitForYesAsync("writes")).GetReason("writes"),
            StringComparison.Ordinal
        );
        Reload(
            leader,
            connecting
                .WithSetting("haagent.client_database", "postgres")
                .WithSetting("haagent.client_authentication.username", "app")
                .WithSetting("haagent.client_authentication.password", "app")
        );
        await WaitForAsync(report =>
            report.GetReason("writes").Contains("login succeeded", StringComparison.Ordinal) ? [] : ["a login"]
        );
        await WaitForMetricAsync(leader, "question=\"writes\",answer=\"yes\"");

        haproxy.Process.Freeze();
        await AssertNoYesAsync("writes", "the proxy hangs");
        await WaitForMetricAsync(leader, "question=\"writes\",answer=\"no\"");
        await haproxy.Process.KillAsync();
        await AssertNoYesAsync("writes", "the proxy is down");
        await StartProxyAsync();
        await WaitForYesAsync("writes");

        await leader.QueryAsync("ALTER ROLE app PASSWORD 'other'");
        await AssertNoYesAsync("writes", "the login fails");
        await leader.QueryAsync("ALTER ROLE app PASSWORD 'app'");
        await WaitForYesAsync("writes");

        await DenyWriteProbeAsync(leader);
        await SuspendAsync("writes", "PostgreSQL hangs", leader.GetPostgresProcesses().Select(process => process.Pid));
        await SuspendAsync("writes", "the agent hangs", [leader.Agent.Pid]);

        Task StartProxyAsync() =>
            haproxy.StartAsync(
                haproxy.GlobalSection
                    + HaProxyInstance.FormatListener("w", haproxy.WritePort, "/primary", "inter 300ms", Cluster.Nodes)
            );
    }

    [Fact]
    public async Task FailoverNeedsCurrentResponses()
    {
        Assert.SkipWhen(await TestNetwork.GetUnavailableReasonAsync() is not null, "This test must create a network.");
        await using var network = await TestNetwork.CreateAsync(["a", "b"]);
        var leader = await StartAsync(Options with { Nodes = 2, Network = network });
        var standby = Cluster.Nodes.Single(node => node != leader);
        await WaitForYesAsync("failover");
        await WaitForMetricAsync(leader, "question=\"failover\",answer=\"yes\"");

        await SuspendAsync("failover", "the standby's agent hangs", [standby.Agent.Pid]);
        await SuspendAsync(
            "failover",
            "the standby hangs",
            standby.GetPostgresProcesses().Select(process => process.Pid)
        );
        await SuspendAsync("failover", "no agent responds", [leader.Agent.Pid, standby.Agent.Pid]);

        Reload(standby, standby.Configuration.WithSetting("tags.nofailover", true));
        await WaitForAsync(report => report.GetAnswer("failover") == "no" ? [] : ["no candidate"]);
        await WaitForMetricAsync(leader, "question=\"failover\",answer=\"no\"");
        Reload(standby, standby.Configuration.WithSetting("tags.nofailover", false));
        await WaitForYesAsync("failover");

        await Cluster.Dcs.KillAllAsync();
        await AssertNoYesAsync("failover", "the DCS is down");
    }

    [Fact]
    public async Task MetricNoticesALostDcsServer_WithoutDoctor()
    {
        Assert.SkipWhen(await TestNetwork.GetUnavailableReasonAsync() is not null, "This test must create a network.");
        string[] names = ["a", "b", "c"];
        await using var network = await TestNetwork.CreateAsync(names);
        var leader = await StartAsync(
            Options with
            {
                Network = network,
                Dcs = TestDcsKind.Etcd,
                DcsMembers = 3,
                DcsHosts = [.. names.Select(name => network[name])],
            }
        );
        const string Yes = "question=\"failover\",answer=\"yes\"";
        await WaitForMetricAsync(leader, Yes);

        // The checks that the start has triggered must be over, or one of them would notice the loss.
        await Task.Delay(TimeSpan.FromSeconds(30), TestContext.Current.CancellationToken);
        await Cluster.Dcs.Members[Array.FindIndex(names, name => name != leader.Name)].KillAsync();

        await WaitForMetricAsync(leader, "question=\"failover\",answer=\"no\"");
    }

    [Fact]
    public async Task StandbyOnTheLeadersHostDoesNotCount_AndAnArchiveIsNoBackup()
    {
        var archive = Json(
            """{"postgresql": {"parameters": {"archive_mode": "on", "archive_command": "cp %p ../%f"}}}"""
        );
        await StartAsync(Options with { Nodes = 2, DcsOverrides = archive });

        var report = await WaitForAsync(result =>
            result.GetReason("failover").Contains("does not count", StringComparison.Ordinal) ? [] : ["the host"]
        );

        Assert.Equal(("unknown", "unknown"), (report.GetAnswer("failover"), report.GetAnswer("restore")));
        await Eventually.HoldsAsync("doctor raises no alarm", LongTimeout, async () =>
        {
            var result = await Cluster.Ctl.RunAsync([
                "doctor",
                "--skip",
                "dcs_no_redundancy",
                "--skip",
                "dcs_open",
                "--skip",
                "tls_off",
            ]);
            Log(result.Out);
            return result.ExitCode == 0;
        });
    }

    private static void Log(string text) => TestContext.Current.TestOutputHelper?.WriteLine(text);

    /// <summary>The members are polled once a minute, but the DCS is checked only every ten minutes at rest.</summary>
    private static Task<TimeSpan> WaitForMetricAsync(TestNode node, string labels) =>
        Eventually.HoldsAsync($"haagent_answer has {labels}", TimeSpan.FromMinutes(3), async () =>
            (await node.Rest.GetAsync("/metrics")).Body.Contains(labels, StringComparison.Ordinal)
        );

    /// <summary>The HA loop ignores this error of the probe, but it is no success either.</summary>
    private async Task DenyWriteProbeAsync(TestNode leader)
    {
        var mode = File.GetUnixFileMode(leader.DataDirectory);
        File.SetUnixFileMode(leader.DataDirectory, mode & ~UnixFileMode.UserWrite);
        var report = await WaitForAsync(result => result.GetAnswer("writes") == "yes" ? ["a failed probe"] : []);
        Log($"the probe cannot write: {report.GetAnswer("writes")}: {report.GetReason("writes")}");
        File.SetUnixFileMode(leader.DataDirectory, mode);
        await WaitForYesAsync("writes");
    }

    private async Task SuspendAsync(string question, string fault, IEnumerable<int> processes)
    {
        var pids = processes.ToList();
        LinuxProcesses.Suspend(pids);
        await AssertNoYesAsync(question, fault);
        pids.ForEach(pid => LinuxProcesses.Send(pid, Signal.Continue));
        await WaitForYesAsync(question);
    }

    private async Task AssertNoYesAsync(string question, string fault)
    {
        var report = DoctorResult.Parse(await Cluster.Ctl.RunAsync(["doctor", "-f", "json"]));
        Log($"{fault}: {report.GetAnswer(question)}, exit code {report.ExitCode}: {report.GetReason(question)}");
        Assert.True(report.GetAnswer(question) is "no" or "unknown" && report.ExitCode != 0, $"{fault}:\n{report}");
    }

    private Task<DoctorResult> WaitForYesAsync(string question) =>
        WaitForAsync(report => report.GetAnswer(question) == "yes" ? [] : [$"{question}: yes"]);
}
