using HaAgent.Core.Server;
using static HaAgent.Postgres.Tests.PostgresTestConfig;

namespace HaAgent.Postgres.Tests;

/// <summary>Existing tools search for these Patroni messages, so the tests compare them exactly.</summary>
public class A_look_at_the_configuration
{
    private const string Nothing = "No PostgreSQL configuration items changed, nothing to reload.";
    private const string Bypassing = "seem to be changed bypassing Patroni config. Setting 'Pending restart' flag";

    [Fact]
    public async Task That_finds_nothing_to_reload_says_so_once_for_each_configuration()
    {
        await using var a = await TestServer.PrimaryAsync();
        a.Server.Configure(a.Options, WithParameters(("work_mem", "9MB")));
        Assert.True((await ApplyAsync(a)).Reloaded);
        Assert.False((await ApplyAsync(a)).Reloaded);
        Assert.Equal(0, Count(a, Nothing)); // The second call only found the files that the first call wrote.

        a.Server.Configure(a.Options, WithParameters(("work_mem", "9MB")));
        Assert.False((await ApplyAsync(a)).Reloaded);
        Assert.False((await ApplyAsync(a)).Reloaded);
        Assert.Equal(1, Count(a, Nothing));

        a.Server.Configure(a.Options, WithParameters(("work_mem", "9MB")));
        Assert.True((await ApplyAsync(a, force: true)).Reloaded);
        Assert.Equal(1, Count(a, Nothing));
    }

    [Fact]
    public async Task Names_once_what_others_have_changed_and_waits_for_a_restart()
    {
        await using var a = await TestServer.PrimaryAsync(dynamicConfig: WithParameters(("wal_buffers", "2MB")));
        a.Server.Configure(a.Options, WithParameters(("max_files_per_process", "2000"), ("max_connections", "130")));
        Assert.Equal(3, (await ApplyAsync(a)).PendingRestart.Length); // one of them is no longer configured
        Assert.Equal(0, Count(a, Bypassing));

        // This overrides a value that the agent sets.
        await a.AskAsync("ALTER SYSTEM SET shared_buffers = '40MB'");
        // This has no effect, because the agent passes the parameter on the command line.
        await a.AskAsync("ALTER SYSTEM SET max_locks_per_transaction = 99");
        await File.AppendAllTextAsync(
            Path.Combine(a.Options.DataDirectory, "postgresql.base.conf"),
            "max_pred_locks_per_transaction = 99\n",
            TestServer.Stop
        );
        Assert.Equal(5, (await ApplyAsync(a, force: true)).PendingRestart.Length);
        Assert.Equal(5, (await ApplyAsync(a)).PendingRestart.Length);

        Assert.Equal(1, Count(a, Bypassing));
        Assert.Equal(1, Count(a, $"(max_pred_locks_per_transaction, shared_buffers) {Bypassing}"));
    }

    private static Task<ApplyResult> ApplyAsync(TestServer server, bool force = false) =>
        server.Server.ApplyAsync(new(IsPrimary: true, Follow: null, force), TestServer.Stop);

    private static int Count(TestServer server, string text) =>
        server.Log.Lines.Count(line => line.Contains(text, StringComparison.Ordinal));
}
