using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Postgres.Tests;

/// <summary>
/// One server of <see cref="PostgresContractTests"/>, with the steps that the tests share. Everything but a client's
/// commit goes through <see cref="IPostgresServer"/>.
/// </summary>
/// <param name="upstream">The name and address under which other servers follow this one.</param>
/// <param name="clock">The clock of the server's agent.</param>
/// <param name="commit">Commits a transaction that writes WAL, and completes when it is acknowledged.</param>
public sealed class ContractServer(IPostgresServer server, Upstream upstream, TimeProvider clock, Func<Task> commit)
{
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    public IPostgresServer Server => server;

    public Upstream Upstream => upstream;

    /// <summary>The member's name, which is also its <c>application_name</c> and the name of its slot.</summary>
    public string Name => upstream.Name.ToString();

    public Instant Deadline => Instant.Now(clock) + Timeout;

    public Instant PassedDeadline => Instant.Now(clock) - TimeSpan.FromSeconds(1);

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public static void AssertSucceeded(StepResult result) => Assert.True(result.Succeeded, result.Detail);

    public Task<StartResult> TryStartAsync(StartPlan plan) => server.StartAsync(plan, Deadline, Timeout, Cancellation);

    public Task StartAsPrimaryAsync() => StartAsync(new(AsPrimary: true, Follow: null));

    public Task StartAsStandbyAsync(ContractServer? source) => StartAsync(new(AsPrimary: false, source?.Upstream));

    public async Task StopAsync(StopMode mode = StopMode.Fast)
    {
        Assert.True(server.Signal(mode));
        Assert.True(await server.WaitForExitAsync(Deadline, Cancellation));
    }

    /// <summary>Promotes the standby and runs a checkpoint, as the agent does.</summary>
    public async Task PromoteAsync(Timeline next = default)
    {
        AssertSucceeded(await server.PromoteAsync(next, Deadline, Cancellation));
        Assert.True(await server.WaitForControlStateAsync([ControlState.InProduction], Deadline, Cancellation));
        await WaitUntilAsync(sql => !sql.InRecovery);
        await CheckpointAsync();
    }

    public async Task CheckpointAsync() => AssertSucceeded(await server.CheckpointAsync(Timeout, Cancellation));

    /// <summary>Changes the upstream of the running standby, or removes it.</summary>
    public async Task<ApplyResult> FollowAsync(ContractServer? source)
    {
        var result = await server.ApplyAsync(new(IsPrimary: false, source?.Upstream, Force: false), Cancellation);
        Assert.True(result.Succeeded, result.Detail);
        return result;
    }

    /// <summary>Commits a transaction, and returns an LSN at or after the end of its commit record.</summary>
    public async Task<Lsn> CommitAsync()
    {
        await commit();
        return (await QueryAsync()).Flushed;
    }

    public Task<StepResult> TryChangeSlotsAsync(params SlotChange[] changes) =>
        server.ChangeSlotsAsync([.. changes], Cancellation);

    public async Task ChangeSlotsAsync(params SlotChange[] changes) =>
        AssertSucceeded(await TryChangeSlotsAsync(changes));

    public async Task<SlotReading> ReadSlotAsync(string name) =>
        Assert.Single((await QueryAsync()).Slots, slot => slot.Name == name);

    public async Task<string[]> ReadSlotNamesAsync() =>
        [.. (await QueryAsync()).Slots.Select(slot => slot.Name).Order(StringComparer.Ordinal)];

    public async Task<ControlFacts> ReadControlAsync() =>
        Assert.IsType<ControlFacts>(await server.ReadControlAsync(Cancellation));

    public async Task<DataDirectory.Initialized> ReadDirectoryAsync() =>
        Assert.IsType<DataDirectory.Initialized>(await server.ReadDirectoryAsync());

    /// <summary>Waits until the agent has read the end of the stopped server's WAL, and returns that reading.</summary>
    public Task<DataDirectory.Initialized> ReadStoppedDirectoryAsync() =>
        PollAsync(ReadDirectoryAsync, directory => directory.WalEnd is not null);

    public Task<RemoteServerState> QueryRemoteRoleAsync(ContractServer remote) =>
        server.QueryRemoteRoleAsync(remote.Upstream.ConnUrl, Timeout);

    public Task WaitForRemoteRoleAsync(ContractServer remote, RemoteServerState expected) =>
        PollAsync(() => QueryRemoteRoleAsync(remote), state => state == expected);

    public Task<DivergenceFacts> CompareWithAsync(ContractServer leader) =>
        server.CollectDivergenceFactsAsync(leader.Upstream, Cancellation);

    public async Task AssertRewindAsync(RewindOutcome expected, ContractServer leader)
    {
        var result = await server.RewindAsync(leader.Upstream, Cancellation);
        Assert.True(result.Outcome == expected, $"Expected {expected}, but got {result}.");
    }

    /// <summary>Returns the result of the status query. A probe that times out on a busy host is repeated.</summary>
    public Task<SqlReading.Answered> QueryAsync() => WaitUntilAsync(_ => true);

    /// <summary>Returns the first result of the status query that meets the condition.</summary>
    public async Task<SqlReading.Answered> WaitUntilAsync(Func<SqlReading.Answered, bool> condition)
    {
        var reading = await PollAsync(
            () => server.ProbeAsync(Deadline, Cancellation),
            probed => probed.Sql is SqlReading.Answered sql && condition(sql)
        );
        return (SqlReading.Answered)reading.Sql;
    }

    /// <summary>Waits until this standby streams from the source, and has replayed the WAL up to an LSN.</summary>
    public async Task<SqlReading.Answered> WaitUntilStreamingAsync(ContractServer source, Lsn lsn)
    {
        await source.WaitUntilAsync(sql =>
            sql.WalSenders.Any(sender => sender.ApplicationName == Name && sender.CanAcknowledge)
        );
        return await WaitUntilAsync(sql => sql.IsStreaming && sql.Replayed >= lsn);
    }

    private async Task StartAsync(StartPlan plan)
    {
        var result = await TryStartAsync(plan);
        Assert.True(result.Outcome == StartOutcome.Running, $"{Name} has not started: {result}");
    }

    /// <summary>Polls on the agent's clock, which is virtual in the simulator.</summary>
    private async Task<T> PollAsync<T>(Func<Task<T>> read, Func<T, bool> condition)
    {
        var deadline = Deadline;
        while (true)
        {
            var value = await read();
            if (condition(value))
            {
                return value;
            }

            Assert.True(Instant.Now(clock) < deadline, $"The wait for {Name} has timed out. Last reading: {value}");
            await Task.Delay(PollInterval, clock, Cancellation);
        }
    }
}
