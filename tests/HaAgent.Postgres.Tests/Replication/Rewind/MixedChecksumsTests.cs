using HaAgent.Model.Server;
using HaAgent.Shared.Servers;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.Postgres.Tests.Replication.Rewind;

public class MixedChecksumsTests
{
    [Fact]
    public async Task RefusesRewind_WhenOnlyTheLeaderHasChecksums()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await SetChecksumsAsync(a, "off", "--disable");
        await a.StartAsync(asPrimary: true);
        await SetChecksumsAsync(b, "on", "--enable");
        await b.StartAsync(asPrimary: false, a.Upstream);
        await DivergenceSetup.DivergeAsync(a, b);
        await a.StopAsync();

        var result = await a.Server.RewindAsync(b.Upstream, TestServer.Cancellation);

        Assert.Equal(RewindOutcome.NotPossible, result.Outcome);
        Assert.Contains("the leader has data checksums", result.Detail, StringComparison.Ordinal);
    }

    /// <summary>Stops the server, and changes the setting if needed. The default depends on the version.</summary>
    private static async Task SetChecksumsAsync(TestServer server, string value, string option)
    {
        var current = await server.QueryAsync("SHOW data_checksums");
        await server.StopAsync();
        if (current != value)
        {
            var tool = Path.Combine(PostgresInstallation.BinDirectory, "pg_checksums");
            string[] arguments = [option, "--no-sync", server.Options.DataDirectory];
            (await CommandRunner.RunAsync(tool, arguments, TestServer.WaitTimeout)).EnsureSuccess();
        }
    }
}
