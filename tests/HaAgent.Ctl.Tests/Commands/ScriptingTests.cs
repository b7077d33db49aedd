using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

/// <summary>Tests what scripts depend on, under the names <c>haagentctl</c> and <c>patronictl</c>.</summary>
public sealed class ScriptingTests
{
    private const string Scope = """{"scope":"batman"}""";

    [Theory]
    [InlineData("switchover --force", 412)]
    [InlineData("switchover --force --candidate n1", 200, "Switched over to \"n2\" instead of \"n1\"")]
    [InlineData("failover --force --candidate n1", 503, "Failover status unknown")]
    [InlineData("restart batman n1 n2 --force", 503)]
    [InlineData("restart batman n1 n9 --force")]
    [InlineData("reload batman n1 n2 --force", 401)]
    [InlineData("reinit batman n1 n2 --force", 503)]
    [InlineData("reinit batman n0 n1 --force")]
    [InlineData("reinit batman n1 --force --wait")]
    [InlineData("reinit batman --force")]
    [InlineData("flush joker switchover")]
    [InlineData("pause", 503)]
    [InlineData("pause --wait")]
    [InlineData("query -c x")]
    [InlineData("query -c x -m n9")]
    [InlineData("version batman n1")]
    [InlineData("version batman n9")]
    [InlineData("edit-config -s ttl=40")]
    [InlineData("edit-config -s ttl=soon --force")]
    [InlineData("list batman joker")]
    [InlineData("history joker")]
    [InlineData("show-config joker")]
    public async Task OnlyPatronictlIgnoresFailure(string command, int status = 200, string body = "")
    {
        Assert.Equal((1, 0), (await RunAsync("haagentctl"), await RunAsync("patronictl")));

        async Task<int> RunAsync(string program)
        {
            await using var api = new FakeMemberApi((status, body), (200, ""));
            api.ResponsesByPath["/patroni"] = (503, """{"state":"start failed"}""");
            api.ResponsesByPath["/why"] = api.ResponsesByPath["/patroni"];
            var cluster = SampleClusters.ThreeMembers(api.Url);
            var ctl = new InProcessCtl(cluster)
            {
                ProgramName = program,
                Configuration = Scope,
                Input = "n\n",
            };
            return (await ctl.RunAsync(command.Split(' '))).ExitCode;
        }
    }

    [Theory]
    [InlineData("restart --pending --force")]
    [InlineData("restart n1 --pg-version 13.1 --force")]
    [InlineData("flush restart --force")]
    [InlineData("flush n1 restart --force")]
    [InlineData("flush switchover")]
    [InlineData("edit-config -s ttl=30")]
    public async Task Succeeds_WhenThereIsNothingToDo(string command)
    {
        await using var api = new FakeMemberApi((503, "restart conditions are not satisfied"));
        var ctl = new InProcessCtl(SampleClusters.ThreeMembers(api.Url)) { Configuration = Scope };

        var result = await ctl.RunAsync(command.Split(' '));

        Assert.Equal(0, result.ExitCode);
        Assert.DoesNotContain("Failed", result.Out, Ordinal);
    }

    [Theory]
    [InlineData("reload", 4, 0)]
    [InlineData("reload n1", 1, 0)]
    [InlineData("reload n1 n2", 2, 0)]
    [InlineData("reload n0", 1, 0)] // a cluster with this name would be unreadable
    [InlineData("reload batman n2", 1, 0)]
    [InlineData("reload batman batman", 1, 0)]
    [InlineData("reload robin n1", 0, 1)]
    [InlineData("reload batman --role any", 4, 0)]
    [InlineData("reload robin", 0, 3)]
    [InlineData("reload batman", 0, 0)] // also a member
    [InlineData("reload n2 n1", 0, 0)] // n2 is also a cluster
    [InlineData("reload n9", 0, 0)]
    [InlineData("reload n1 n9", 0, 0)]
    [InlineData("reload joker n1", 0, 0)]
    [InlineData("reload ", 0, 0)]
    public async Task ActsOnlyOnUnambiguousNames(string command, int ownRequests, int otherRequests)
    {
        await using var own = new FakeMemberApi { ResponsesByPath = { ["/reload"] = (202, "") } };
        await using var other = new FakeMemberApi { ResponsesByPath = { ["/reload"] = (202, "") } };
        var cluster = SampleClusters.ThreeMembers(own.Url);
        cluster["members/batman"] = cluster["members/n1"];

        var result = await new InProcessCtl(cluster) { Configuration = Scope }
            .WithCluster("robin", SampleClusters.ThreeMembers(other.Url))
            .WithCluster("n2", SampleClusters.ThreeMembers(other.Url))
            .WithCluster("n0", new FakeClusterDcs { IsUnavailable = true })
            .RunAsync([.. command.Split(' '), "--force"]);

        Assert.Equal((ownRequests, otherRequests), (own.Requests.Count, other.Requests.Count));
        Assert.Equal(ownRequests + otherRequests == 0 ? 1 : 0, result.ExitCode);
    }

    [Theory]
    [InlineData("haagentctl", "remove")]
    [InlineData("patronictl", "restart")]
    [InlineData("patronictl", "reload")]
    [InlineData("patronictl", "reinit")]
    [InlineData("patronictl", "flush")]
    public async Task RequiresClusterName(string program, string command)
    {
        var result = await new InProcessCtl { ProgramName = program, Configuration = Scope }.RunAsync(command);

        Assert.Equal(2, result.ExitCode);
        Assert.EndsWith("Missing argument 'CLUSTER_NAME'.\n", result.Error, Ordinal);
    }

    [Theory]
    [InlineData("n0", 1)]
    [InlineData("n1", 0)]
    [InlineData("n2", 1)]
    public async Task WaitsForCandidate_AfterFallbackToDcs(string newLeader, int exitCode)
    {
        var cluster = SampleClusters.ThreeMembers(FakeMemberApi.UnreachableUrl);
        cluster.QueueChangeBeforeRead(_ => { });
        cluster.QueueChangeBeforeRead(keys => keys["leader"] = null);
        cluster.QueueChangeBeforeRead(keys => keys["leader"] = newLeader);

        var result = await new InProcessCtl(cluster).RunAsync("failover", "batman", "--candidate", "n1", "--force");

        Assert.Equal(exitCode, result.ExitCode);
    }

    [Theory]
    [InlineData("pretty")]
    [InlineData("json")]
    public async Task PatronictlListsNoAdditions(string format)
    {
        const string Additions = "Agent|Unreadable|disk is full|\u001b";
        var cluster = SampleClusters.ThreeMembers();
        cluster["history"] = "bad";
        cluster["members/n1"] = SampleClusters.ReplicaMemberJson(
            "10.0.0.2",
            extraFields: ""","haagent":{"version":"1.0","problem":"disk is full"}"""
        );

        Assert.Matches(Additions, await ListAsync("haagentctl"));
        Assert.DoesNotMatch(Additions, await ListAsync("patronictl"));

        async Task<string> ListAsync(string program)
        {
            var ctl = new InProcessCtl(cluster) { ProgramName = program, OutputIsTerminal = true };
            return (await ctl.RunAsync("list", "batman", "-e", "-f", format)).Out;
        }
    }

    [Theory]
    [InlineData("haagentctl query", "UNUSED", "admin", "secret")]
    [InlineData("haagentctl query", "PGPASSWORD", "admin", "given")]
    [InlineData("haagentctl query", "PGUSER", null, null)]
    [InlineData("haagentctl query -U app", "UNUSED", "app", null)]
    [InlineData("haagentctl query robin", "UNUSED", null, null)]
    [InlineData("patronictl query", "UNUSED", null, null)]
    public async Task QueryDefaultsToSuperuser(string command, string variable, string? user, string? password)
    {
        var words = command.Split(' ');
        var sql = new FakeQueryRunner();
        var cluster = SampleClusters.ThreeMembers();
        cluster["leader"] = null;
        var ctl = new InProcessCtl(cluster)
        {
            ProgramName = words[0],
            Sql = sql,
            Environment = { [variable] = "given" },
            Configuration = """
                {"scope":"batman",
                 "postgresql":{"authentication":{"superuser":{"username":"admin","password":"secret"}}}}
                """,
        };

        await ctl.WithCluster("robin", cluster).RunAsync([.. words[1..], "-m", "n1", "-c", "select"]);

        var target = Assert.Single(sql.Queries).Target;
        Assert.Equal((user, password), (target.User, target.Password));
    }
}
