using HaAgent.Model.Server;
using HaAgent.Shared.Servers;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests.Server.Monitoring;

/// <summary>
/// Tests how the agent identifies one copy of a data directory, and the standby that a walsender serves.
/// </summary>
public sealed class ServerIdentityTests
{
    [Fact]
    public async Task CopyIdSurvivesRestartButNotCopying()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await a.RestartAgentAsync();
        var id = GetCopyId(a);
        Assert.NotEmpty(id);
        await a.StopAsync();
        await a.StartAsync(asPrimary: true);
        await a.RestartAgentAsync();
        Assert.Equal(id, GetCopyId(a));

        await a.StopAsync();
        var control = Path.Combine(a.Options.DataDirectory, "global", "pg_control");
        File.Copy(control, control + ".copy");
        File.Move(control + ".copy", control, overwrite: true);
        await a.RestartAgentAsync();
        Assert.NotEqual(id, GetCopyId(a));
    }

    [Fact]
    public async Task WalSenderReportsItsSlot()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        TestServer.AssertSucceeded(
            await a.Server.ChangeSlotsAsync([new SlotChange.CreatePhysical("a")], TestServer.Cancellation)
        );
        await using var b = await a.StartReplicaAsync("b");
        await Eventually.HoldsAsync(
            "the walsender holds the slot of the standby",
            TestServer.WaitTimeout,
            async () => (await a.ProbeAsync()).WalSenders is [{ ApplicationName: "b", Slot: "b" }],
            TestServer.Cancellation
        );
    }

    private static string GetCopyId(TestServer server) =>
        Assert.IsType<DataDirectory.Initialized>(server.Server.Latest.Directory).CopyId;
}
