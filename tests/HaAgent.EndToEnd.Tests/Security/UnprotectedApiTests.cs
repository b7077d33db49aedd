using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Security;

/// <summary>Tests who can change a cluster whose file protects nothing. The test's own host is no member.</summary>
public class UnprotectedApiTests : ClusterTestBase
{
    private const string Setting = """{"postgresql":{"parameters":{"work_mem":"5MB"}}}""";
    private const string Command = """{"postgresql":{"parameters":{"archive_command":"true"}}}""";

    [Fact]
    public async Task AcceptsChangesFromMembers_AndCommandsFromItsOwnAdministrators()
    {
        var skipReason = await TestNetwork.GetUnavailableReasonAsync();
        Assert.SkipWhen(skipReason is not null, skipReason ?? "");
        await using var network = await TestNetwork.CreateAsync(["a", "b"]);
        var overrides = new JsonObject { ["restapi"] = new JsonObject { ["authentication"] = null } };
        var leader = await StartAsync(
            new()
            {
                Nodes = 2,
                Network = network,
                LocalOverrides = overrides,
            }
        );
        var replica = Cluster.Nodes.Single(node => node != leader);

        Assert.Equal(200, await leader.Rest.CheckHealthAsync("/primary"));
        Assert.Equal(403, (await leader.Rest.PatchConfigAsync(new() { ["pause"] = true })).StatusCode);
        Assert.Equal(403, (await replica.Rest.PostAsync("/reinitialize", [])).StatusCode);

        Assert.Equal(200, await PatchAsync(leader, from: replica, "nobody", Setting));
        Assert.Equal(403, await PatchAsync(leader, from: replica, "root", Command));
        Assert.Equal(403, await PatchAsync(leader, from: leader, "nobody", Command));
        Assert.False(await Cluster.DcsKeyContainsAsync("config", "archive_command"));
        Assert.Equal(200, await PatchAsync(leader, from: leader, "root", Command));
        Assert.True(await Cluster.DcsKeyContainsAsync("config", "archive_command"));

        // An operator still works on a host whose agent is stopped.
        await replica.StopAsync(LongTimeout);
        await Eventually.HoldsAsync("the replica's key is gone", LongTimeout, async () =>
            await Cluster.ReadDcsKeyAsync($"members/{replica.Name}") is null
        );
        await TestCluster.WaitForCyclesAsync(leader, 2, LongTimeout);
        Assert.Equal(200, await PatchAsync(leader, from: replica, "root", """{"pause":true}"""));
    }

    private static async Task<int> PatchAsync(TestNode target, TestNode from, string user, string body)
    {
        var request = $"PATCH /config HTTP/1.0\r\nContent-Length: {body.Length}\r\n\r\n{body}";
        var script =
            $"exec 3<>/dev/tcp/{target.Configuration.Address}/{target.Configuration.RestPort}; cat >&3; cat <&3";
        string[] command =
        [
            .. from.Configuration.Host!.CommandPrefix,
            "setpriv",
            "--reuid",
            user,
            "bash",
            "-c",
            script,
        ];
        var result = await CommandRunner.RunAsync(command[0], command[1..], LongTimeout, request);
        return int.Parse(result.EnsureSuccess().Out.Split(' ')[1], provider: null);
    }
}
