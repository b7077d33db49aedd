using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Model.Server;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.Postgres.Tests.Server.Control;

/// <summary>Tests a wrapper in <c>bin_name.pg_ctl</c> that works, fails, hangs or is missing.</summary>
public class PgCtlTests
{
    private const string RunPgCtl = "\"$pg_ctl\" \"$@\"";

    /// <summary>Hangs, with a process outside the wrapper's process group, and would then send the request.</summary>
    private const string Hang =
        $"""setsid sleep 600 & echo $$ $! > "$0.new"; mv "$0.new" "$0.pids"; wait; {RunPgCtl}""";

    [Fact]
    public async Task SendsRequestsThroughWrapper()
    {
        await using var a = await StartStandbyAsync(RunPgCtl);

        await ReloadAsync(a);
        TestServer.AssertSucceeded(await PromoteAsync(a));
        await WaitUntilPromotedAsync(a);
        await StopAsync(a);

        var directory = a.Options.DataDirectory;
        Assert.Equal(
            [$"reload -D {directory}", $"promote -D {directory} -W", $"stop -D {directory} -m fast -W"],
            File.ReadLines(GetWrapper(a) + ".log")
        );
    }

    [Theory]
    [Slow]
    [InlineData("echo refused >&2; exit 3", "exit code 3: refused")]
    [InlineData("sleep 600", "did not finish within")]
    public async Task ReloadsAndStopsDirectlyButDoesNotPromote_WhenWrapperFails(string script, string problem)
    {
        await using var a = await StartStandbyAsync(script);

        await ReloadAsync(a);
        var promotion = await PromoteAsync(a, seconds: 3);
        Assert.True(promotion is { Succeeded: false, IsOutcomeUnknown: true });
        Assert.Contains(problem, promotion.Detail, StringComparison.Ordinal);
        Assert.True((await a.ProbeAsync()).InRecovery);
        await StopAsync(a);

        Assert.Contains(a.Log.Lines, line => line.Contains("through pg_ctl stop", StringComparison.Ordinal));
    }

    [Fact]
    public async Task SignalsDirectly_WhenWrapperIsMissing()
    {
        await using var a = await StartStandbyAsync("");
        File.Delete(GetWrapper(a));

        await ReloadAsync(a);
        TestServer.AssertSucceeded(await PromoteAsync(a));
        await WaitUntilPromotedAsync(a);
        await StopAsync(a);

        Assert.Equal(3, a.Log.Lines.Count(line => line.Contains("bin_name.pg_ctl", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("exit 1")]
    [InlineData("sleep 600")]
    [Slow]
    public async Task ReportsPromotion_WhenWrapperFailsAfterSendingRequest(string failure)
    {
        await using var a = await StartStandbyAsync(
            $"[ $1 = stop ] || \"$pg_ctl\" \"$@\" -w; [ $1 = stop ] || {failure}"
        );

        TestServer.AssertSucceeded(await PromoteAsync(a, seconds: 600));

        await WaitUntilPromotedAsync(a);
        await StopAsync(a); // The wrapper reports success without sending this request.
    }

    [Theory]
    [InlineData("deadline")]
    [InlineData("fencing")]
    [InlineData("server exit")]
    [InlineData("agent restart")]
    [Slow]
    public async Task KillsEveryProcessOfPendingPromotion(string cause)
    {
        await using var a = await StartStandbyAsync(Hang);
        using var fencing = new CancellationTokenSource();
        var promotion = a.Server.PromoteAsync(
            default,
            TestServer.DeadlineIn(cause == "deadline" ? 5 : 600),
            fencing.Token
        );
        var pids = await WaitUntilWrapperHangsAsync(a);

        await using var nextAgent =
            cause == "agent restart"
                ? await LocalPostgresServer.OpenAsync(a.Options, [], TestServer.Clock, a.Log)
                : null;
        await (
            cause switch
            {
                "fencing" => fencing.CancelAsync(),
                "server exit" => a.StopAsync(StopMode.Immediate),
                _ => Task.CompletedTask,
            }
        );

        await Eventually.HoldsAsync(
            "the wrapper is gone",
            TestServer.WaitTimeout,
            () => !pids.Any(LinuxProcesses.IsAlive),
            TestServer.Cancellation
        );
        Assert.False((await promotion).Succeeded);
    }

    [Fact]
    public async Task KillsPendingStopRequest_BeforeNextStart()
    {
        await using var a = await StartStandbyAsync(Hang);
        a.Server.RequestFastShutdown(TestServer.DeadlineIn(600));
        var pids = await WaitUntilWrapperHangsAsync(a);
        await a.StopAsync(StopMode.Immediate);

        await a.StartAsync(asPrimary: false);

        Assert.DoesNotContain(pids, LinuxProcesses.IsAlive);
    }

    private static string GetWrapper(TestServer server) => Path.Combine(server.RootDirectory, "wrapper");

    private static async Task<TestServer> StartStandbyAsync(string script)
    {
        var server = await TestServer.StartPrimaryAsync(change: configuration =>
        {
            var root = Path.GetDirectoryName((string)configuration["postgresql"]!["data_dir"]!)!;
            configuration["postgresql"]!["bin_name"] = new JsonObject { ["pg_ctl"] = Path.Combine(root, "wrapper") };
        });
        var pgCtl = ShellText.Quote(Path.Combine(PostgresInstallation.BinDirectory, "pg_ctl"));
        TestExecutable.Write(GetWrapper(server), $"#!/bin/sh\npg_ctl={pgCtl}\necho \"$*\" >> \"$0.log\"\n{script}\n");
        await server.StopAsync();
        await server.StartAsync(asPrimary: false);
        return server;
    }

    private static async Task<int[]> WaitUntilWrapperHangsAsync(TestServer server)
    {
        var path = GetWrapper(server) + ".pids";
        await Eventually.HoldsAsync("the wrapper hangs", TestServer.WaitTimeout, () => File.Exists(path));
        return
        [
            .. (await File.ReadAllTextAsync(path))
                .Split(' ')
                .Select(pid => int.Parse(pid, CultureInfo.InvariantCulture)),
        ];
    }

    private static Task<StepResult> PromoteAsync(TestServer server, int seconds = 30) =>
        server.Server.PromoteAsync(default, TestServer.DeadlineIn(seconds), TestServer.Cancellation);

    private static Task<TimeSpan> WaitUntilPromotedAsync(TestServer server) =>
        Eventually.HoldsAsync("the server is a primary", TestServer.WaitTimeout, async () =>
            await server.QueryAsync("SELECT pg_is_in_recovery()") == "False"
        );

    private static async Task ReloadAsync(TestServer server)
    {
        const string Query = "SELECT pg_conf_load_time()::text";
        var before = await server.QueryAsync(Query);
        await server.Server.ApplyAsync(new(IsPrimary: false, Follow: null, Force: true), TestServer.Cancellation);
        await Eventually.HoldsAsync("the server has reloaded", TestServer.WaitTimeout, async () =>
            await server.QueryAsync(Query) != before
        );
    }

    private static async Task StopAsync(TestServer server)
    {
        var deadline = TestServer.DeadlineIn(30);
        server.Server.RequestFastShutdown(deadline);
        Assert.True(await server.Server.WaitForExitAsync(deadline, TestServer.Cancellation), server.Log.ToString());
    }
}
