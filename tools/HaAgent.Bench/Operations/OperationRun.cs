using HaAgent.Testing.Cluster;
using HaAgent.Testing.Operations;
using HaAgent.Testing.Processes;

namespace HaAgent.Bench.Operations;

/// <param name="Duration">The run time of the command.</param>
/// <param name="LongestWait">The longest time between two commits of a client since the command started.</param>
/// <param name="Checks">Whether each correctness check has passed, by its description.</param>
internal sealed record OperationResult(
    TimeSpan Duration,
    int FailedTransactions,
    TimeSpan LongestWait,
    IReadOnlyDictionary<string, bool> Checks
)
{
    public bool HasPassed => Checks.Values.All(passed => passed);
}

/// <summary>Runs one operation on a cluster under load, and checks the result.</summary>
internal sealed class OperationRun(OperationsFixture fixture, PgbenchClients pgbench)
{
    private static readonly TimeSpan SwitchoverTimeout = TimeSpan.FromMinutes(2);

    private readonly OrderedDictionary<string, bool> _checks = [];

    public async Task<OperationResult> RollOutAsync()
    {
        await PrepareAsync("edit-config --force -p shared_preload_libraries=pg_stat_statements");
        var measurement = await MeasureAsync("rollout --force");
        await CheckAllAsync("setting applied", "SHOW shared_preload_libraries", "pg_stat_statements");
        await CheckTransactionsAsync(measurement.Clients);
        return await FinishAsync(measurement);
    }

    public async Task<OperationResult> RollOutTypoAsync()
    {
        var primary = await fixture.WaitUntilHealthyAsync();
        var pid = primary.FindPostmasterPid();
        await PrepareAsync("edit-config --force -p shared_preload_libraries=pg_stat_statments");
        var measurement = await MeasureAsync("rollout --force", expectedExitCode: 1);
        _checks["primary untouched"] = primary.FindPostmasterPid() == pid && await primary.IsWritableAsync();
        await CheckTransactionsAsync(measurement.Clients);
        return await FinishAsync(measurement);
    }

    /// <param name="tables">The number of further tables, each with a primary key.</param>
    public async Task<OperationResult> UpgradeAsync(int tables)
    {
        var primary = await fixture.WaitUntilHealthyAsync();
        foreach (var numbers in Enumerable.Range(0, tables).Chunk(200))
        {
            var statements = numbers.Select(number => $"CREATE TABLE t{number} (id int PRIMARY KEY)");
            await primary.QueryAsync(string.Join(';', statements), SwitchoverTimeout);
        }

        // The backup also waits until the WAL of pgbench's initialization has been archived.
        await PrepareAsync("backup create --force");
        var measurement = await MeasureAsync($"upgrade --to {UpgradeTarget.Major} --force");
        await CheckAllAsync(
            "new version",
            "SELECT current_setting('server_version_num')::int / 10000",
            $"{UpgradeTarget.Major}"
        );
        await CheckTransactionsAsync(measurement.Clients);
        return await FinishAsync(measurement);
    }

    public async Task<OperationResult> RestoreAsync()
    {
        var primary = await fixture.WaitUntilHealthyAsync();
        await primary.QueryAsync("CREATE TABLE markers AS SELECT 1 AS id");
        await PrepareAsync("backup create --force");
        await primary.QueryAsync("INSERT INTO markers VALUES (2)");
        await fixture.Cluster.SwitchOverAsync(SwitchoverTimeout);
        primary = await fixture.WaitUntilHealthyAsync();
        await primary.QueryAsync("INSERT INTO markers VALUES (3)");
        var target = await primary.QueryAsync("SELECT to_json(clock_timestamp()) #>> '{}'"); // ISO 8601
        await primary.QueryAsync("DELETE FROM markers WHERE id = 1; INSERT INTO markers VALUES (4)");
        await pgbench.WaitForCommitsAsync(primary);

        var measurement = await MeasureAsync($"restore --to-time {target} --force");
        await CheckAllAsync("exactly the expected rows", "SELECT array_agg(id ORDER BY id) FROM markers", "{1,2,3}");
        return await FinishAsync(measurement);
    }

    private async Task PrepareAsync(string command) => (await RunCtlAsync(command)).EnsureSuccess();

    private async Task<CommandResult> RunCtlAsync(string command)
    {
        Console.WriteLine($"$ haagentctl {command}");
        var result = await fixture.Ctl.RunAsync(command.Split(' '));
        Console.Write(result.Out + result.Err);
        return result;
    }

    /// <summary>Runs the command of the operation, and stops the clients after they have committed again.</summary>
    private async Task<Measurement> MeasureAsync(string command, int expectedExitCode = 0)
    {
        await fixture.WaitUntilHealthyAsync();
        var start = TimeProvider.System.GetUtcNow();
        var result = await RunCtlAsync(command);
        _checks[$"exit code {expectedExitCode}"] = result.ExitCode == expectedExitCode;
        await pgbench.WaitForCommitsAsync(await fixture.WaitUntilHealthyAsync());
        return new Measurement(start, result.Duration, await pgbench.StopAsync());
    }

    private Task CheckTransactionsAsync(PgbenchResult clients)
    {
        _checks["no failed transaction"] = clients.FailedCount == 0;
        return CheckAllAsync(
            "no acknowledged transaction missing",
            $"SELECT count(*) >= {clients.CommitCount} FROM pgbench_history",
            "t"
        );
    }

    private async Task CheckAllAsync(string name, string sql, string expected)
    {
        var values = await fixture.QueryAllAsync(sql);
        var wrong = fixture.Cluster.Nodes.Zip(values).Where(pair => pair.Second != expected);
        Record(name, [.. wrong.Select(pair => $"{pair.First.Name}: {sql} returned {pair.Second}, not {expected}")]);
    }

    private void Record(string name, IReadOnlyList<string> problems)
    {
        _checks[name] = problems.Count == 0;
        Print(problems);
    }

    private static void Print(IEnumerable<string> lines) =>
        Console.Write(string.Concat(lines.Select(line => $"  {line}\n")));

    private async Task<OperationResult> FinishAsync(Measurement measurement)
    {
        var (start, duration, clients) = measurement;
        Print(clients.Errors.Distinct());
        Record("pg_amcheck", await fixture.RunAmcheckAsync());
        Record("table checksums", await fixture.CompareChecksumsAsync());
        var longestWait = clients.GetLongestWait(start, DateTimeOffset.MaxValue);
        return new OperationResult(duration, clients.FailedCount, longestWait, _checks);
    }

    private sealed record Measurement(DateTimeOffset Start, TimeSpan Duration, PgbenchResult Clients);
}
