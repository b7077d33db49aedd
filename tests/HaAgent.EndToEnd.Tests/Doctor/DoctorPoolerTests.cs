using HaAgent.Testing.Cluster;
using HaAgent.Testing.PgBouncer;

namespace HaAgent.EndToEnd.Tests.Doctor;

public class DoctorPoolerTests : DoctorTestBase
{
    [Fact]
    public async Task ReportsRemotePoolerThatIsOutdatedPausedOrFrozen()
    {
        await PrepareAsync(new ClusterOptions { Nodes = 2, UseWitness = false });
        var password = Cluster.Nodes[0].Configuration.SuperuserPassword;
        await using var pooler = await PgBouncerServer.StartAsync(Path.Join(Cluster.RootDirectory, "p"), password);
        PgBouncerServer.Configure(Cluster.Nodes[0], PgBouncerServer.BuildSection(local: null, [pooler]));

        // The second member only monitors the pooler.
        var monitored = PgBouncerServer.BuildSection(local: null, []);
        monitored.Remove("poolers");
        monitored["address"] = pooler.Address;
        PgBouncerServer.Configure(Cluster.Nodes[1], monitored);
        await Cluster.StartAgentsAsync();
        var port = (await Cluster.WaitForLeaderAsync(LongTimeout)).Configuration.PostgresPort;

        // No follower runs, so the pooler keeps the address that it started with.
        await ExpectAsync("no database of PgBouncer at .* points to the leader at .*: app points to 127.0.0.1:1$");

        await File.WriteAllTextAsync(pooler.DatabasesFile, $"[databases]\napp = host=127.0.0.1 port={port}\n");
        await pooler.RunAsync("RELOAD");
        await pooler.RunAsync("SET server_login_retry = 15");
        await pooler.RunAsync("PAUSE app");
        await ExpectAsync(".* has paused databases: app$", ".* has server_login_retry = 15");

        await pooler.RunAsync("SET server_login_retry = 1");
        await pooler.RunAsync("RESUME app");
        await ExpectAsync();

        // Like --validate-config, doctor also checks the entries that do not point to the leader now.
        await File.AppendAllTextAsync(pooler.DatabasesFile, "other = host=127.0.0.1 port=1 min_pool_size=2\n");
        await pooler.RunAsync("RELOAD");
        await ExpectAsync(".* has min_pool_size = 2 for the database other");

        pooler.Process.Freeze();
        await ExpectAsync("PgBouncer at .* does not respond: timed out$");
    }

    /// <summary>Waits until the check reports exactly these warnings, all from the first member.</summary>
    private Task<DoctorResult> ExpectAsync(params string[] messages) =>
        WaitForProblemsOfCheckAsync(
            "poolers",
            [.. messages.Select(message => $"^warning poolers {Cluster.Nodes[0].Name}: {message}")]
        );
}
