using HaAgent.Model.Server;
using HaAgent.Shared.Servers;

namespace HaAgent.Postgres.Tests.Replication.Rewind;

public class RestoredBackupTests
{
    [Fact]
    public async Task ReportsDivergenceAndChangesNothing_WhenBackupWithoutWalFollowsTheSwitchPoint()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await DivergenceSetup.DivergeAsync(a, b);
        await using var c = await TestServer.OpenAsync("c", rootDirectory: a.RootDirectory);
        TestServer.AssertSucceeded(await c.Server.CreateReplicaAsync(new(a.Upstream), TestServer.Cancellation));
        Array.ForEach(Directory.GetFiles(Path.Combine(c.Options.DataDirectory, "pg_wal")), File.Delete);
        var signal = Path.Combine(c.Options.DataDirectory, "recovery.signal");
        await File.WriteAllTextAsync(signal, "", TestServer.Cancellation);

        var facts = await c.Server.CollectDivergenceFactsAsync(b.Upstream, TestServer.Cancellation);
        var rewind = await c.Server.RewindAsync(b.Upstream, TestServer.Cancellation);

        Assert.Equal("", facts.Error);
        Assert.True(facts.LocalInRecovery && facts.Local.Lsn > Assert.Single(facts.LeaderHistory).SwitchPoint);
        Assert.Equal(RewindOutcome.NotPossible, rewind.Outcome);
        Assert.True(File.Exists(signal)); // Crash recovery would have removed it.
    }
}
