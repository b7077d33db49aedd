using HaAgent.Core.Server;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests;

/// <summary>Tests the identifiers of a data directory and of the standby behind a walsender.</summary>
public sealed class ServerIdentityTests
{
    [Fact]
    public async Task CopyIdSurvivesRestart_AndDiffersInCopy()
    {
        await using var a = await TestServer.PrimaryAsync();
        await a.RestartAgentAsync();
        var id = CopyId(a);
        Assert.NotEmpty(id);
        await a.StopAsync();
        await a.StartAsync(asPrimary: true);
        await a.RestartAgentAsync();
        Assert.Equal(id, CopyId(a));

        await a.StopAsync();
        var control = Path.Combine(a.Options.DataDirectory, "global", "pg_control");
        File.Copy(control, control + ".copy");
        File.Move(control + ".copy", control, overwrite: true);
        await a.RestartAgentAsync();
        Assert.NotEqual(id, CopyId(a));
    }

    [Fact]
    public async Task WalSenderReportsItsSlot()
    {
        await using var a = await TestServer.PrimaryAsync();
        TestServer.Succeeds(await a.Server.ChangeSlotsAsync([new SlotChange.CreatePhysical("a")], TestServer.Stop));
        await using var b = await a.ReplicaAsync("b");
        await Eventually.HoldsAsync(
            "the walsender holds the slot of the standby",
            TestServer.Soon,
            async () => (await a.ProbeAsync()).WalSenders is [{ ApplicationName: "b", Slot: "b" }],
            TestServer.Stop
        );
    }

    private static string CopyId(TestServer server) =>
        Assert.IsType<DataDirectory.Initialized>(server.Server.Latest.Directory).CopyId;
}
