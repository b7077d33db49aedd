using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Ctl.Tests.Doubles;
using HaAgent.Model.Diagnosis;
using HaAgent.Model.Findings;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.Ctl.Tests.Doctor;

/// <summary>Tests a cluster in which <c>n0</c> is a healthy leader, and the responses of <c>n1</c> vary.</summary>
public class DoctorCommandTests
{
    private const string Seen =
        """{"kind": "observed", "seen": "it worked", "age_seconds": 1, "max_age_seconds": 600}""";

    private readonly FakeClusterDcs _dcs = new() { ["initialize"] = "7000000000000000001", ["leader"] = "n0" };
    private readonly JsonObject _leader = Status("n0", "primary", "location");
    private readonly JsonObject _replica = Status("n1", "replica", "received_location");
    private (int Code, string Body) _diagnosis = Diagnosis();

    [Fact]
    public async Task AnswersTheThreeQuestions_WhenAllIsWell()
    {
        var result = await RunAsync();

        Assert.Equal(0, result.ExitCode);
        Assert.Matches(
            """
            OK: no problem was found in the cluster batman
            Applications can write  yes      it worked, and it worked \(\d+ s ago\)
            A failover would work   yes      n1 would take over and could lose acknowledged commits, .* \(\d+ s ago\)
            Data can be restored    yes      it worked \(\d+ s ago\)
            """,
            result.Out
        );
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 3)]
    public async Task SaysHowToFindOut_AndRaisesAnAlarmOnlyForAConfiguredSource(bool isAlarm, int exitCode)
    {
        var readings = new MemberReadings { RestoreTest = new NotObserved("no test", "Run one.", "verify", isAlarm) };
        var json = JsonSerializer.SerializeToNode(readings, DoctorJson.Default.MemberReadings)!;
        _leader["readings"]!["restore_test"] = json["restore_test"]!.DeepClone();

        var result = await RunAsync();

        Assert.Equal(exitCode, result.ExitCode);
        Assert.Equal(isAlarm, result.Out.StartsWith("UNKNOWN: no test\n", Ordinal));
        Assert.EndsWith("restored    unknown  no test\n  advice   Run one.\n  run      verify\n", result.Out, Ordinal);
    }

    [Fact]
    public async Task AddsTheOperatorsOptions_ToTheCommandOfAnUnknownAnswer()
    {
        var gap = NotObserved.NotConfigured("no test", "Run one.", "haagentctl backup verify batman");
        var json = JsonSerializer.SerializeToNode(new() { RestoreTest = gap }, DoctorJson.Default.MemberReadings)!;
        _leader["readings"]!["restore_test"] = json["restore_test"]!.DeepClone();

        var result = await RunCtlAsync("-k", "doctor", "batman");

        Assert.EndsWith("  run      haagentctl -k backup verify batman\n", result.Out, Ordinal);
    }

    [Theory]
    [InlineData("""{"write_probe": {"seen": "it worked"}}""")]
    [InlineData("""{"write_probe": {"kind": "observed", "seen": "it worked"}}""")]
    [InlineData("""{"write_probe": {"kind": "newer"}}""")]
    [InlineData("[]")]
    public async Task NeverAnswersYes_FromUnreadableReadings(string readings)
    {
        _leader["readings"] = JsonNode.Parse(readings);

        var result = await RunJsonAsync();

        Assert.Equal(
            (3, "unknown", "unknown"),
            (result.ExitCode, result.GetAnswer("writes"), result.GetAnswer("restore"))
        );
    }

    [Theory]
    [InlineData(401, "not authenticated", "access is denied (not authenticated)")]
    [InlineData(501, "", "HTTP status 501 ()")]
    [InlineData(200, """{"findings": [null]}""", "the response is unreadable")]
    [InlineData(200, "{}", "the response is unreadable")]
    public async Task IsUnknown_WhenTheDiagnosisIsMissing(int code, string body, string reason)
    {
        _diagnosis = (code, body);

        var result = await RunJsonAsync();

        Assert.Equal(3, result.ExitCode);
        Assert.Equal(
            [$"unknown not_checked n1: the member has not run its checks on request ({reason})"],
            result.Problems
        );
    }

    [Fact]
    public async Task UsesTheStatusOfAPatroniMember_AndSaysWhatIsMissing()
    {
        _replica.Remove("haagent");
        _replica.Remove("findings");
        _replica["pending_restart"] = true;

        Assert.Equal(
            [
                "warning pending_restart n1: a restart is pending for a parameter",
                "unknown not_checked n1: the member runs Patroni, so only its status is checked",
            ],
            (await RunJsonAsync()).Problems
        );
    }

    [Theory]
    [InlineData("max_connections", "50", "leader")]
    [InlineData("max_connections", "200", "replica")]
    [InlineData("shared_buffers", "50", "replica")]
    [InlineData("max_connections", "50", "replica", "max_wal_senders")]
    public async Task AdvisesTheOrderOfRestarts(
        string parameter,
        string value,
        string firstRole,
        string raised = "port"
    )
    {
        foreach (var status in new[] { _leader, _replica })
        {
            var change = new JsonObject { ["old_value"] = "100", ["new_value"] = value };
            status["pending_restart"] = true;
            status["pending_restart_reason"] = new JsonObject
            {
                [parameter] = change,
                [raised] = new JsonObject { ["old_value"] = "1", ["new_value"] = "2" },
            };
        }

        Assert.Equal(
            $"haagentctl restart batman --pending --role {firstRole}",
            (await RunJsonAsync()).GetCommand("pending_restart")
        );
    }

    [Fact]
    public async Task ReportsTheWorstFindingFirst()
    {
        _dcs["status"] = """{"retain_slots": ["n0", "n1", "gone"]}""";
        _diagnosis = Diagnosis(leader: "n1");

        var result = await RunJsonAsync();

        Assert.Equal(2, result.ExitCode);
        Assert.Equal(["critical dcs_split n1", "warning member_missing gone"], GetSubjects(result));
    }

    [Fact]
    public async Task ReportsTheCauseBeforeItsSymptoms()
    {
        _dcs["status"] = """{"optime": 67108960}""";
        _replica["xlog"]!["received_location"] = 60_000_000;

        Assert.Equal(
            ["warning replication_lag n1", "critical no_failover_candidate *", "warning not_candidate n1"],
            GetSubjects(await RunJsonAsync())
        );
    }

    [Fact]
    public async Task KeepsTheCauseInTheFirstLine_WhenThereIsNoSuccessor()
    {
        _replica["state"] = "stopped";
        _replica.Remove("xlog");

        Assert.StartsWith("CRITICAL: server_down [n1]: PostgreSQL is not in service", (await RunAsync()).Out, Ordinal);
    }

    [Theory]
    [InlineData("""["n0"]""", "^WARNING: single_member")]
    [InlineData("""["n0", "n1"]""", "^CRITICAL: member_missing .n1")]
    public async Task DistinguishesLostReplicasFromASingleNodeCluster(string slots, string expected)
    {
        await using var leader = StartMember(_leader, Diagnosis());
        _dcs["members/n0"] = SampleClusters.PrimaryMemberJson("10.0.0.1", leader.Url);
        _dcs["status"] = $$"""{"retain_slots": {{slots}}}""";

        var result = await new InProcessCtl(_dcs) { Clock = new NoTimeoutClock() }.RunAsync("doctor", "batman");

        Assert.Matches(expected, result.Out);
        Assert.Matches("A failover would work +no ", result.Out);
    }

    [Theory]
    [InlineData("name", "the member other responds")]
    [InlineData("scope", "the cluster other responds")]
    public async Task ReportsAnAddressThatLeadsElsewhere(string key, string expected)
    {
        _replica["patroni"]![key] = "other";

        Assert.Matches($"^warning member_unreachable n1: .*{expected}", (await RunJsonAsync()).ToString());
    }

    [Fact]
    public async Task DoesNotBlameAMember_WhenTheLeaderChangesMeanwhile()
    {
        _dcs.QueueChangeBeforeRead(_ => { });
        _dcs.QueueChangeBeforeRead(dcs => dcs["leader"] = "n1");
        _diagnosis = Diagnosis(leader: "n1");

        Assert.Equal(
            ["unknown not_checked *: the leader changed while the checks ran"],
            (await RunJsonAsync()).Problems
        );
    }

    [Fact]
    public async Task AnswersNo_WhenThePrimaryIsFencedWhileTheChecksRun()
    {
        await using var leader = StartMember(_leader, Diagnosis());
        _dcs["members/n0"] = SampleClusters.PrimaryMemberJson("10.0.0.1", leader.Url);
        _leader["state"] = "stopping";
        leader.OnRequest = () =>
        {
            if (leader.Requests.Exists(request => request.StartsWith("POST", StringComparison.Ordinal)))
            {
                leader.ResponsesByPath["/why"] = (200, _leader.ToJsonString());
            }
        };

        var result = await new InProcessCtl(_dcs) { Clock = new NoTimeoutClock() }.RunAsync("doctor", "batman");

        Assert.Matches("Applications can write +no ", result.Out);
    }

    [Fact]
    public async Task SilencingClearsTheStatus_ButNotTheAnswer()
    {
        _dcs["config"] = """{"pause": true}""";

        var result = await RunAsync("--skip", "paused");

        Assert.Equal(["warning paused *"], GetSubjects(await RunJsonAsync()));
        Assert.Equal(0, result.ExitCode);
        Assert.Matches("(?s)A failover would work +no +the cluster is paused.*Silenced: paused", result.Out);
    }

    [Theory]
    [InlineData("doctor")]
    [InlineData("doctor unknown")]
    [InlineData("doctor batman --skip unknown")]
    [InlineData("doctor batman --unknown")]
    public async Task ExitsWith3_WhenNothingCanBeChecked(string commandLine) =>
        Assert.Equal(3, (await new InProcessCtl(_dcs).RunAsync(commandLine.Split(' '))).ExitCode);

    [Fact]
    public async Task AdvisesTheListOfClusters_WhenTheNameIsUnknown()
    {
        var result = await new InProcessCtl(new FakeClusterDcs()).RunAsync("doctor", "robin");

        Assert.Matches("(?s)^UNKNOWN: not_checked: the DCS has no cluster robin\n.*haagentctl clusters", result.Out);
    }

    [Fact]
    public async Task BundleSaysWhatItLacks_AndReplacesNoFile()
    {
        using var directory = TempDirectory.Create("bundle");
        var path = directory.GetFilePath("bundle.tar.gz");
        await using var failing = new FakeMemberApi { ClosesWithoutResponse = true };
        _dcs["members/<b>..|"] = SampleClusters.ReplicaMemberJson("10.0.0.3", failing.Url);
        _dcs["status"] = """{"retain_slots": ["n0", "n1", "gone"]}""";

        var first = await RunAsync("-o", path);
        var second = await RunAsync("-o", path);

        Assert.Contains("lacks the diagnosis, settings and logs of <b>..|: ", first.Error, Ordinal);
        Assert.Contains("lacks all files of gone: it has no key in the DCS", first.Error, Ordinal);
        Assert.DoesNotContain('|', first.Out.Split('\n')[0]);
        Assert.Equal((1, 3), (first.ExitCode, second.ExitCode));
        Assert.StartsWith("Error: Cannot write the bundle", second.Error, Ordinal);
    }

    private static IEnumerable<string> GetSubjects(DoctorResult result) =>
        result.Problems.Select(line => line.Split(':')[0]);

    /// <summary>Returns a response to <c>GET /why</c>.</summary>
    private static JsonObject Status(string name, string role, string positionKey) =>
        JsonNode
            .Parse(
                $$"""
                {"state": "running", "role": "{{role}}", "timeline": 1, "replication_state": "streaming",
                 "xlog": {"{{positionKey}}": 67108960}, "findings": [], "haagent": {},
                 "readings": {"write_probe": {{Seen}}, "client_connection": {{Seen}}, "client_login": {{Seen}},
                              "restore_test": {{Seen}}, "dcs_voters": []},
                 "patroni": {"version": "4.1.5", "scope": "batman", "name": "{{name}}"} }
                """
            )!
            .AsObject();

    private static (int Code, string Body) Diagnosis(string leader = "n0")
    {
        var reply = new DiagnosisReply(
            DateTimeOffset.UnixEpoch,
            DateTimeOffset.UnixEpoch,
            leader,
            Findings: [],
            Parameters: null
        );
        return (200, JsonSerializer.Serialize(reply, DoctorJson.Default.DiagnosisReply));
    }

    private static FakeMemberApi StartMember(JsonObject status, (int Code, string Body) diagnosis) =>
        new(diagnosis) { ResponsesByPath = { ["/why"] = (200, status.ToJsonString()) } };

    private async Task<DoctorResult> RunJsonAsync()
    {
        var result = await RunAsync("-f", "json");
        return DoctorResult.Parse(result.ExitCode, result.Out);
    }

    private Task<CtlRunResult> RunAsync(params string[] options) => RunCtlAsync(["doctor", "batman", .. options]);

    private async Task<CtlRunResult> RunCtlAsync(params string[] arguments)
    {
        await using var leader = StartMember(_leader, Diagnosis());
        await using var replica = StartMember(_replica, _diagnosis);
        _dcs["members/n0"] = SampleClusters.PrimaryMemberJson("10.0.0.1", leader.Url);
        _dcs["members/n1"] = SampleClusters.ReplicaMemberJson("10.0.0.2", replica.Url);

        var ctl = new InProcessCtl(_dcs) { Clock = new NoTimeoutClock() };
        return await ctl.RunAsync(arguments);
    }
}
