using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Ctl.Doctor.Checks;
using HaAgent.Ctl.Doctor.Gathering;
using HaAgent.Ctl.Tests.Doubles;
using HaAgent.Dcs.Contracts;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Doctor;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.Ctl.Tests.Doctor;

/// <summary>Tests a cluster in which <c>n0</c> is a healthy leader, and the responses of <c>n1</c> vary.</summary>
public class DoctorCommandTests
{
    private static readonly ServerDiagnosis Server = new(
        false,
        null,
        1 << 30,
        [],
        new(false, false, null, 0, 0),
        [],
        [],
        [],
        []
    );

    private readonly FakeClusterDcs _dcs = new() { ["initialize"] = "1", ["leader"] = "n0" };

    private (int Code, string Body) _replicaPosition = Position("replica");

    [Fact]
    public async Task ExitsWith0AndReportsEachCheck_WhenAllIsWell()
    {
        var result = await RunJsonAsync(Status("n1"), Diagnosis("n0"));

        Assert.Equal((0, ""), (result.ExitCode, string.Join('\n', result.Problems)));
        Assert.Equal(DoctorChecks.Names, result.Findings.Select(line => line.Split(' ')[1]).Distinct());
    }

    [Theory]
    [InlineData(401, "not authenticated", "access is denied (not authenticated)")]
    [InlineData(501, "", "HTTP status 501 ()")]
    [InlineData(200, """{"node": {"peers": [null]}}""", "the member's diagnosis is unreadable")]
    [InlineData(200, "{}", "the member's diagnosis is unreadable")]
    public async Task ShowsNoMeasurementAsOk_WhenTheDiagnosisIsMissing(int code, string body, string reason)
    {
        var result = await RunJsonAsync(Status("n1"), (code, body));

        Assert.Equal(3, result.ExitCode);
        Assert.Contains($"unknown disk_space n1: not checked: {reason}", result.Findings);
        Assert.Equal(
            ["members"],
            result
                .Findings.Select(line => line.Split(' '))
                .Where(line => line is ["ok", _, "n1:", ..])
                .Select(line => line[1])
        );
    }

    [Fact]
    public async Task UsesTheStatusOfAPatroniMember_AndSaysWhatIsMissing()
    {
        var status = JsonNode.Parse(Status("n1").Body)!.AsObject();
        status.Remove("haagent");
        status["pending_restart"] = true;

        var result = await RunAsync([(200, status.ToJsonString())]);

        Assert.Equal(1, result.ExitCode);
        Assert.StartsWith(
            "WARNING: pending_restart [n1]: a restart is pending for a parameter (1 warning, ",
            result.Out,
            Ordinal
        );
        Assert.Matches(
            @"\nUNKNOWN   dcs_latency, disk_space, [a-z_, ]+ \[n1\]: not checked: the member runs Patroni\n +Check this",
            result.Out
        );
    }

    [Fact]
    public async Task ReportsTheWorstFindingFirst()
    {
        _dcs["status"] = """{"retain_slots": ["n0", "n1", "gone"]}""";
        _dcs.Survey = new(
            DcsAvailability.Available,
            [
                new("a:1", true, "3.5.1") { Advisory = new("loses data", "3.5.13", IsCritical: true) },
                new("b:1", false, null),
                new("c:1", true, "3.6.5"),
            ]
        );

        var result = await RunJsonAsync(Status("n1"), Diagnosis("n0", node => node with { Leader = "n1" }));

        Assert.Equal(2, result.ExitCode);
        Assert.Equal(
            [
                "critical leader n1: the member sees n1 as the leader, but the DCS shows n0 as the leader",
                "critical dcs_version *: etcd 3.5.1 at a:1 loses data",
                "warning dcs_quorum *: etcd has a quorum, but 1 of 3 servers are down or unreachable: b:1",
                "warning members *: the members with these slots are down or cannot reach the DCS: gone",
                "unknown dcs_version *: not checked: the version of etcd at b:1 is unknown",
            ],
            result.Problems
        );
    }

    [Fact]
    public async Task ReportsCurrentFaultBeforeWarningAboutSetup()
    {
        _dcs["status"] = """{"retain_slots": ["n0", "n1", "gone"]}""";
        _dcs.Survey = new(DcsAvailability.Available, [new("a:1", true, "3.6.5")]);

        var result = await RunAsync([Status("n1"), Diagnosis("n0")]);

        Assert.StartsWith("WARNING: members: the members with these slots are down", result.Out, Ordinal);
        Assert.Contains("etcd has only 1 server", result.Out, Ordinal);
    }

    [Fact]
    public async Task ReportsAnArchiverThatHangs_AndASlotThatFillsTheDisk()
    {
        var server = Server with
        {
            Archiver = new(true, true, null, 9, 300),
            Slots = [new("cdc", true, false, 60L << 30)],
        };

        var result = await RunJsonAsync(
            Status("n1"),
            Diagnosis("n0", node => node with { Server = new(server, null) })
        );

        Assert.Equal(
            [
                "critical archiving n1: no file has been archived for 300 s; WAL files waiting: 9",
                "critical slots n1: the active slot cdc retains 60 GB of WAL, and 50 GB are free",
            ],
            result.Problems
        );
    }

    [Fact]
    public async Task ReportsAMissingGuard_AndALostSlot()
    {
        var server = Server with { Slots = [new("cdc", IsActive: false, IsLost: true, RetainedBytes: 0)] };
        var fencing = new FencingState(IsGuardOff: false, IsGuardMissing: true, null, null);

        var result = await RunJsonAsync(
            Status("n1"),
            Diagnosis("n0", node => node with { Server = new(server, null), Fencing = fencing })
        );

        Assert.Equal(
            [
                "critical fencing n1: the lease guard is not running, so this member cannot be the leader",
                "warning slots n1: the slot cdc has lost WAL that its consumer needs",
            ],
            result.Problems
        );
    }

    [Fact]
    public async Task ReportsAReplicaThatCannotBePromoted()
    {
        _dcs["status"] = """{"optime": 67108960}""";
        _replicaPosition = Position("replica", 60_000_000);

        var result = await RunJsonAsync(Status("n1"), Diagnosis("n0"));

        Assert.Collection(
            result.Problems,
            line => Assert.Matches("^critical failover .: no member .* n0 failed .n1: replication lag: 7108960 ", line),
            line => Assert.Matches("^warning failover n1: the member cannot be promoted: replication lag", line)
        );
    }

    [Fact]
    public async Task KeepsTheCauseInTheFirstLine_WhenThereIsNoSuccessor()
    {
        var stopped = (200, Status("n1").Body.Replace("running", "stopped", Ordinal));
        _replicaPosition = (503, """{"state": "stopped"}""");

        var result = await RunAsync([stopped, Diagnosis("n0")]);

        Assert.Matches("^CRITICAL: failover: .*n1: the state of PostgreSQL is \"stopped\"", result.Out);
    }

    [Fact]
    public async Task ReportsAHungWalReceiver()
    {
        var status = Status("n1").Body.Replace("{}", """{"wal_receiver_hung": true}""", Ordinal);

        var result = await RunAsync([(200, status), Diagnosis("n0")]);

        Assert.StartsWith("WARNING: members [n1]: the WAL receiver hangs", result.Out, Ordinal);
    }

    [Theory]
    [InlineData("""["n0"]""", "^WARNING: members: the cluster has only one member")]
    [InlineData("""["n0", "n1"]""", "^CRITICAL: failover: .*all other members are down")]
    public async Task DistinguishesLostReplicasFromASingleNodeCluster(string slots, string expected)
    {
        await using var leader = new FakeMemberApi(Status("n0"), Diagnosis("n1", node => node with { Peers = [] }));
        leader.ResponsesByPath["/why"] = Position("primary");
        _dcs["members/n0"] = SampleClusters.PrimaryMemberJson("10.0.0.1", leader.Url);
        _dcs["status"] = $$"""{"retain_slots": {{slots}}}""";

        var result = await new InProcessCtl(_dcs) { Clock = new NoTimeoutClock() }.RunAsync("doctor", "batman");

        Assert.Matches(expected, result.Out);
    }

    [Fact]
    public async Task ReportsAPauseOnlyOnce()
    {
        _dcs["config"] = """{"pause": true}""";

        var result = await RunJsonAsync(Status("n1"), Diagnosis("n0"));

        Assert.Equal(["warning members *: the cluster is paused, so it does not fail over"], result.Problems);
    }

    [Fact]
    public void ReportsThatWritesHaveStopped_WhenNoMemberIsPrimaryWithoutTheDcs()
    {
        var replica = new MemberEvidence(new() { Name = new("n1") }, MemberReport.Parse(new("n1"), Status("n1").Body));
        var evidence = new ClusterEvidence(default, "etcd", _dcs.Survey, null, "down", [replica, replica], false);

        Assert.Equal(
            "no member runs as primary, so the cluster accepts no writes",
            MemberChecks.CheckLeader(evidence).First().Message
        );
    }

    [Fact]
    public async Task NamesDeniedAccessBeforeWarnings()
    {
        _dcs["status"] = """{"retain_slots": ["gone"]}""";
        _dcs["config"] = """{"pause": true}""";

        var result = await RunAsync([Status("n1"), (401, "no")]);

        Assert.StartsWith(
            "WARNING: most checks [n1]: not checked: access is denied (no) (2 warnings, ",
            result.Out,
            Ordinal
        );
    }

    [Fact]
    public async Task ReportsAFaultOfTheEventJournal()
    {
        var diagnosis = Diagnosis("n0", node => node with { JournalFault = "/events cannot be written" });

        var result = await RunJsonAsync(Status("n1"), diagnosis);

        Assert.Equal(["warning event_journal n1: /events cannot be written"], result.Problems);
    }

    [Fact]
    public async Task ReportsEachPoolerThatWouldNotServeTheLeader()
    {
        var app = new PoolerDatabase("app", "n0:5432", IsPaused: false);
        var healthy = new PoolerDiagnosis("p:1", null, "n0:5432", [app, new("app_ro", "n1:5432", true)], []);
        PoolerDiagnosis[] poolers =
        [
            healthy,
            new("p:2", "PgBouncer at p:2 does not respond", "n0:5432", [], []),
            new("p:3", null, "n0:5432", [app with { Server = "n1:5432" }], []),
            new("p:4", null, "n0:5432", [app with { IsPaused = true }], ["server_login_retry is too long"]),
            new("p:5", null, "n0:5432", [], []),
            healthy with
            {
                LeaderAddress = null,
            },
        ];

        var result = await RunJsonAsync(Status("n1"), Diagnosis("n0", node => node with { Poolers = poolers }));

        Assert.Equal(
            [
                "warning poolers n1: PgBouncer at p:2 does not respond",
                "warning poolers n1: no database of PgBouncer at p:3 points to the leader at n0:5432: app points to n1:5432",
                "warning poolers n1: PgBouncer at p:4 has paused databases: app",
                "warning poolers n1: server_login_retry is too long",
                "unknown poolers n1: not checked: PgBouncer at p:5 shows no database that could follow the leader",
                "unknown poolers n1: not checked: the leader has just changed, or the member knows no leader that accepts writes",
            ],
            result.Problems
        );
    }

    [Fact]
    public async Task ReportsAnAddressThatLeadsToAnotherMember() =>
        Assert.Matches(
            @"warning members n1: \S+ leads to the member n0 of",
            (await RunJsonAsync(Status("n0"))).ToString()
        );

    [Fact]
    public async Task DoesNotBlameAMember_WhenTheLeaderChangesMeanwhile()
    {
        _dcs.QueueChangeBeforeRead(_ => { });
        _dcs.QueueChangeBeforeRead(dcs => dcs["leader"] = "n1");

        var result = await RunJsonAsync(Status("n1"), Diagnosis("n0", node => node with { Leader = "n1" }));

        Assert.Equal(["unknown leader *: not checked: the leader changed while the checks ran"], result.Problems);
    }

    [Fact]
    public async Task WaitsOnlyOnce_WhenAMemberHangs()
    {
        using var hung = new TcpListener(IPAddress.Loopback, 0);
        hung.Start();
        _dcs["members/n2"] = SampleClusters.ReplicaMemberJson("10.0.0.3", $"http://{hung.LocalEndpoint}");
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(30));

        var run = RunJsonAsync(Status("n1"), Diagnosis("n0"));

        // The requests for /patroni and /why both arrive before either of them times out.
        using var first = await hung.AcceptSocketAsync(deadline.Token);
        using var second = await hung.AcceptSocketAsync(deadline.Token);

        // The client would discard a connection that has a response before the request, and open a third one.
        await first.ReceiveAsync(new byte[4096], deadline.Token);
        await second.ReceiveAsync(new byte[4096], deadline.Token);
        var response = "HTTP/1.1 500 x\r\nContent-Length: 0\r\n\r\n"u8.ToArray();
        await first.SendAsync(response, deadline.Token);
        await second.SendAsync(response, deadline.Token);
        Assert.Contains("members n2: the agent does not respond: HTTP status 500", (await run).ToString(), Ordinal);
    }

    [Fact]
    public async Task NamesASkippedCheck_AndIgnoresItsFindings()
    {
        _dcs.Survey = _dcs.Survey with { Alarms = ["NOSPACE"] };

        var result = await RunAsync([Status("n1"), Diagnosis("n0")], "--skip", "dcs_quorum");

        Assert.Equal(0, result.ExitCode);
        Assert.Matches(@"\AOK: cluster batman \([0-9]+ ok; skipped: dcs_quorum\)\n", result.Out);
    }

    [Theory]
    [InlineData("doctor")]
    [InlineData("doctor unknown")]
    [InlineData("doctor batman --skip unknown")]
    [InlineData("doctor batman --unknown")]
    public async Task ExitsWith3_WhenNothingCanBeChecked(string commandLine) =>
        Assert.Equal(3, (await new InProcessCtl(_dcs).RunAsync(commandLine.Split(' '))).ExitCode);

    [Fact]
    public async Task BundleSaysWhatItLacks_AndReplacesNoFile()
    {
        using var directory = TempDirectory.Create("bundle");
        var path = directory.GetFilePath("bundle.tar.gz");
        await using var failing = new FakeMemberApi { ClosesWithoutResponse = true };
        _dcs["members/<b>..|"] = SampleClusters.ReplicaMemberJson("10.0.0.3", failing.Url);
        _dcs["status"] = """{"retain_slots": ["n0", "n1", "gone"]}""";

        var first = await RunAsync([Status("n1"), Diagnosis("n0")], "-o", path);
        var second = await RunAsync([Status("n1"), Diagnosis("n0")], "-o", path);

        Assert.Contains(
            "lacks the diagnosis, settings and logs of <b>..|: the agent does not respond",
            first.Error,
            Ordinal
        );
        Assert.Contains(
            "lacks all files of the member with the slot gone: it has no key in the DCS",
            first.Error,
            Ordinal
        );
        Assert.DoesNotContain('|', first.Out.Split('\n')[0]);
        Assert.Equal((1, 3), (first.ExitCode, second.ExitCode));
        Assert.StartsWith("Error: Cannot write the bundle", second.Error, Ordinal);
    }

    [Fact]
    public void DocumentsEachCheck()
    {
        var page = File.ReadAllText(Path.Combine(Checkout.RootDirectory!, "docs/operate/doctor.md"));

        Assert.All(DoctorChecks.Names, name => Assert.Contains($"\n| `{name}` |", page, Ordinal));
    }

    private static (int Code, string Body) Status(string name) =>
        (
            200,
            $$"""
            {"state": "running", "role": "{{(name == "n0" ? "primary" : "replica")}}", "replication_state": "streaming",
             "patroni": {"version": "4.1.5", "scope": "batman", "name": "{{name}}"}, "haagent": {} }
            """
        );

    /// <summary>Returns a response to <c>GET /why</c>.</summary>
    private static (int Code, string Body) Position(string role, long lsn = 67108960) =>
        (
            200,
            $$"""
            {"state": "running", "role": "{{role}}", "timeline": 1, "replication_state": "streaming",
             "xlog": {"{{(role == "primary" ? "location" : "received_location")}}": {{lsn}} } }
            """
        );

    private static (int Code, string Body) Diagnosis(string peer, Func<NodeDiagnosis, NodeDiagnosis>? change = null)
    {
        var login = new LoginResult("user", LoginOutcome.Accepted, null);
        var node = new NodeDiagnosis(
            "n0",
            new DcsLatency(0.002, null, 30, 13.5),
            [new PeerDiagnosis(peer, null, null, login, login)],
            new FencingState(false, false, null, null),
            new RewindSettings(true, false),
            [],
            new(Server, null),
            new([new DiskUsage("/data", true, 50L << 30, 100L << 30)], null),
            new([], null),
            JournalFault: null,
            Poolers: []
        );
        var reply = new DiagnosisReply(
            DateTimeOffset.UnixEpoch,
            DateTimeOffset.UnixEpoch,
            true,
            null,
            change?.Invoke(node) ?? node
        );
        return (200, JsonSerializer.Serialize(reply, DoctorJson.Default.DiagnosisReply));
    }

    private async Task<DoctorResult> RunJsonAsync(params (int Code, string Body)[] responses)
    {
        var result = await RunAsync(responses, "-f", "json");
        return DoctorResult.Parse(result.ExitCode, result.Out);
    }

    private async Task<CtlRunResult> RunAsync((int Code, string Body)[] responses, params string[] options)
    {
        await using var leader = new FakeMemberApi(Status("n0"), Diagnosis("n1"));
        await using var replica = new FakeMemberApi(responses);
        leader.ResponsesByPath["/why"] = Position("primary");
        replica.ResponsesByPath["/why"] = _replicaPosition;
        _dcs["members/n0"] = SampleClusters.PrimaryMemberJson("10.0.0.1", leader.Url);
        _dcs["members/n1"] = SampleClusters.ReplicaMemberJson("10.0.0.2", replica.Url);

        var ctl = new InProcessCtl(_dcs) { Clock = new NoTimeoutClock() };
        return await ctl.RunAsync(["doctor", "batman", .. options]);
    }
}
