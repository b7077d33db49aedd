using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

public class Operator_scripts : ClusterTest
{
    private static readonly string[] Kinds = ["on_start", "on_stop", "on_restart", "on_reload", "on_role_change"];

    /// <summary>
    /// Appends its arguments to <c>SCRIPT.log</c>. It hangs once on the action named in <c>SCRIPT.hang</c>, and fails
    /// on the action named in <c>SCRIPT.refuse</c>.
    /// </summary>
    private const string Script = """
        if [ "$1" = "$(cat "$0.hang" 2>/dev/null)" ]; then rm "$0.hang"; sleep 1000; fi
        echo "$1${2:+ $2}" >> "$0.log"
        [ "$1" != "$(cat "$0.refuse" 2>/dev/null)" ]

        """;

    [Fact]
    public async Task Are_told_what_becomes_of_their_server_and_asked_before_a_promotion()
    {
        await PrepareAsync(new ClusterOptions { Nodes = 2 });
        foreach (var node in Cluster.Nodes)
        {
            Install(node);
        }

        await Cluster.StartAgentsAsync();
        var first = await Cluster.WaitForLeaderAsync(Soon);
        var second = Cluster.Nodes.Single(node => node != first);
        await HasHeardAsync(first, "on_start primary");
        await HasHeardAsync(second, "on_start replica");

        Assert.True(first.Agent.Send(Signal.Hangup));
        await HasHeardAsync(first, "on_reload primary");

        Assert.Equal(200, (await first.Rest.PostAsync("/restart", [])).Code);
        await HasHeardAsync(first, "before_stop");
        await HasHeardAsync(first, "on_restart primary");

        first.KillPostgres();
        await HasHeardAsync(first, "on_start primary");
        await Cluster.WaitForReplicasAsync(1, Patience);

        // A callback of the old primary hangs. That delays only its next callback, not the switchover.
        Write(first, ".hang", "on_stop");
        await SwitchOverAsync(first, second);
        await HasHeardAsync(second, "pre_promote");
        await HasHeardAsync(second, "on_role_change primary");
        await HasHeardAsync(first, "before_stop");
        await HasHeardAsync(first, "on_role_change replica"); // runs after on_stop has timed out
        Assert.Contains("on_stop primary failed after", File.ReadAllText(first.LogFile), StringComparison.Ordinal);

        await Cluster.WaitForReplicasAsync(1, Patience);

        // If pre_promote fails, the former leader acquires the leader lock again.
        Write(first, ".refuse", "pre_promote");
        await SwitchOverAsync(second, first);
        await HasHeardAsync(first, "pre_promote");
        string[] expectedCalls =
        [
            "before_stop",
            "on_stop primary",
            "on_role_change replica",
            "pre_promote",
            "on_role_change primary",
        ];
        foreach (var news in expectedCalls)
        {
            await HasHeardAsync(second, news);
        }

        await Cluster.WaitForReplicasAsync(1, Patience);
        Assert.Equal(0, await first.StopAsync(Patience));
        await HasHeardAsync(first, "before_stop");
        await HasHeardAsync(first, "on_stop replica");
        Assert.All(Heard(first).Concat(Heard(second)), IsReload);
        await AssertOneWriterAtMostAsync();
    }

    private readonly Dictionary<AgentProcess, int> _read = [];

    private static string ScriptOf(AgentProcess node) => Path.Combine(node.Folder, "callback.sh");

    private static void Write(AgentProcess node, string suffix, string text)
    {
        File.WriteAllText(ScriptOf(node) + suffix, text);
        ServiceUser.Own(ScriptOf(node) + suffix);
    }

    private Task<CommandResult> SwitchOverAsync(AgentProcess from, AgentProcess to) =>
        Cluster.Ctl.RunAsync(["switchover", "--force", "--leader", from.Name, "--candidate", to.Name]);

    private static void Install(AgentProcess node)
    {
        Write(node, "", Script);
        node.WriteConfiguration(
            node.Configuration with
            {
                MoreLocal = new JsonObject
                {
                    ["postgresql"] = new JsonObject
                    {
                        ["pre_promote"] = $"/bin/sh '{ScriptOf(node)}' pre_promote",
                        ["before_stop"] = $"/bin/sh '{ScriptOf(node)}' before_stop",
                        ["callbacks"] = new JsonObject(
                            Kinds.Select(kind => KeyValuePair.Create(kind, (JsonNode?)$"/bin/sh '{ScriptOf(node)}'"))
                        ),
                    },
                    ["haagent"] = new JsonObject { ["script_timeout"] = 3 },
                },
            }
        );
    }

    /// <summary>
    /// Waits for a call of the script, and asserts that only <c>on_reload</c> calls came between it and the previously
    /// expected one.
    /// </summary>
    private async Task HasHeardAsync(AgentProcess node, string news)
    {
        var heard = await Eventually.YieldsAsync($"{node.Name} has called its script with: {news}", Patience, () =>
            Task.FromResult(Heard(node) is var lines && lines.Contains(news) ? lines : null)
        );
        var at = heard.IndexOf(news);
        Assert.All(heard.Take(at), IsReload);
        _read[node] = _read.GetValueOrDefault(node) + at + 1;
    }

    private static void IsReload(string line) => Assert.StartsWith("on_reload", line, StringComparison.Ordinal);

    /// <summary>Returns the calls after the last expected one.</summary>
    private List<string> Heard(AgentProcess node) =>
        File.Exists(ScriptOf(node) + ".log")
            ? [.. File.ReadAllLines(ScriptOf(node) + ".log").Skip(_read.GetValueOrDefault(node))]
            : [];
}
