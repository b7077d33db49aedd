using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Etcd;

namespace HaAgent.EndToEnd.Tests.Support;

/// <summary>The base of tests in which two members must accept each other's failsafe requests.</summary>
public abstract class FailsafeTestBase : ClusterTestBase
{
    protected static ClusterOptions Pair =>
        new()
        {
            Nodes = 2,
            DcsOverrides = new() { ["failsafe_mode"] = true },
        };

    /// <summary>Returns a pair whose APIs have TLS and a password, as is usual with self-signed certificates.</summary>
    protected static ClusterOptions WithoutCa(TestCertificates certificates) =>
        Pair with
        {
            Certificates = certificates,
            LocalOverrides = new JsonObject
            {
                ["restapi"] = new JsonObject { ["cafile"] = null, ["verify_client"] = null },
                ["ctl"] = new JsonObject
                {
                    ["certfile"] = null,
                    ["keyfile"] = null,
                    ["insecure"] = true,
                },
            },
        };

    /// <summary>Stops the DCS for longer than <c>ttl</c>, and asserts that no commit fails.</summary>
    /// <param name="inOutage">Runs when the DCS has stopped.</param>
    protected async Task AssertSurvivesDcsOutageAsync(TestNode leader, WriterClient writer, Func<Task>? inOutage = null)
    {
        await Eventually.HoldsAsync("the leader has read /failsafe with both members", LongTimeout, async () =>
            await leader.Rest.GetAsync("/failsafe") is { StatusCode: 200, Json: JsonObject { Count: 2 } }
        );
        await writer.WaitForCommitAsync(LongTimeout);
        var before = (writer.FailureCount, leader.FindPostmasterPid());

        await Cluster.Dcs.KillAllAsync();
        await (inOutage?.Invoke() ?? Task.CompletedTask);
        await Eventually.WaitUntilElapsedAsync(
            TimeProvider.System.GetTimestamp(),
            TimeSpan.FromSeconds(Pair.TtlSeconds + 5)
        );
        await writer.WaitForCommitAsync(ShortTimeout);
        Cluster.Dcs.StartAll();
        await Cluster.Dcs.WaitUntilHealthyAsync();
        await Cluster.Dcs.WaitForRenewalAsync(await Cluster.ReadLeaderKeyAsync(), LongTimeout);

        Assert.Equal(before, (writer.FailureCount, leader.FindPostmasterPid()));
    }
}
