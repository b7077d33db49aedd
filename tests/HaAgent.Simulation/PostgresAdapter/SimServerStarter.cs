using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.PostgresAdapter;

/// <summary>
/// The agent's job that starts the server. The job writes the configuration, checks the deadline, launches the
/// postmaster, and waits until the server is ready.
/// </summary>
internal sealed class SimServerStarter(SimAdapterContext context, SimServerMonitor monitor, SimSqlRunner sql)
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(2);

    /// <summary>A test hook that runs between the deadline check and the launch.</summary>
    public Action<string>? BeforeEffect { get; set; }

    public async Task<StartResult> StartAsync(
        StartPlan plan,
        Instant notAfter,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        await context.SwitchToThreadPoolAsync().ConfigureAwait(false);
        var killCount = context.KillCount;
        var readyDeadline = context.Now + timeout;
        switch (context.Process)
        {
            case ServerProcess.SingleUser:
                return Failed("a single-user server holds the data directory");
            case ServerProcess.Unknown:
                return Failed("an unidentified server runs in the data directory");
            case ServerProcess.Running:
                return await WaitUntilReadyAsync(readyDeadline, cancellationToken).ConfigureAwait(false);
        }

        if (context.Server.IsStartedManually)
        {
            context.Server.Environment.RaiseManualStartOverlooked(context.Server);
        }

        if (plan.Follow is { } follow && !follow.ConnUrl.StartsWith("postgres", StringComparison.Ordinal))
        {
            return Failed($"cannot follow {follow.Name}: its conn_url is invalid: '{follow.ConnUrl}'");
        }

        // The real adapter reads the version of the executable here and, on a standby, pg_control.
        await context.RandomDelayAsync(1, plan.AsPrimary ? 5 : 25).ConfigureAwait(false);
        await context.WaitForDiskAsync().ConfigureAwait(false);
        var result = await LaunchAsync(plan, notAfter, readyDeadline, killCount, cancellationToken)
            .ConfigureAwait(false);
        if (result.Outcome == StartOutcome.Running)
        {
            context.Directory.HasAcceptedConnections |= context.Directory.HasCreationMarker;
            await monitor.QueryAsync(context.Now + ProbeTimeout, cancellationToken).ConfigureAwait(false);
            monitor.RequestPoll();
            await sql.RunLocalAsync(ProbeTimeout, (_, done) => done(), cancellationToken).ConfigureAwait(false);
        }

        return result;
    }

    /// <summary>
    /// Writes the replication settings to the configuration files. This alone never makes a server writable.
    /// </summary>
    /// <returns>True if a setting changed.</returns>
    public static bool WriteFiles(SimPostgresServer server, bool asPrimary, Upstream? follow)
    {
        var url = asPrimary ? null : follow?.ConnUrl;
        var usesSlot = url is not null && server.UsesSlots && follow is { IsTemporary: false };
        var slot = usesSlot ? new NodeName(server.Name).ToSlotName() : null;
        // Outside synchronous mode, the setting is empty, because the simulated operator never configures it.
        var names = server.Directory.IsSynchronous == false ? "" : server.Directory.SynchronousStandbyNames;
        var prefix = follow is { MayHaveDiverged: true } ? "unverified/" : "";
        var changed =
            server.Directory.UpstreamUrl != url
            || server.Directory.NamePrefix != prefix
            || server.Directory.SlotName != slot
            || server.Directory.SynchronousStandbyNames != names;
        server.Directory.SynchronousStandbyNames = names;
        server.Directory.UpstreamUrl = url;
        server.Directory.NamePrefix = prefix;
        server.Directory.SlotName = slot;
        server.Directory.SkipsRecoveryCommands = false;
        server.Faults.IsPassFileLost = false;
        return changed;
    }

    private async Task<StartResult> LaunchAsync(
        StartPlan plan,
        Instant notAfter,
        Instant readyDeadline,
        int killCount,
        CancellationToken cancellationToken
    )
    {
        var server = context.Server;
        if (server.Faults.IsDiskFull)
        {
            return Failed("No space left on device");
        }

        if (
            plan.ExpectedDirectory.IsKnown
            && (server.Directory.Read() as DataDirectory.Initialized)?.Identity != plan.ExpectedDirectory
        )
        {
            return Failed("it is not the directory that PostgreSQL ran from");
        }

        var standbyNames = server.Directory.IsSynchronous == true ? SyncStandbyNamesSyntax.Placeholder : "";
        server.Directory.SynchronousStandbyNames = plan.AsPrimary
            ? plan.SyncStandbyNames ?? server.Directory.SynchronousStandbyNames
            : standbyNames;
        WriteFiles(server, plan.AsPrimary, plan.Follow);
        server.Directory.SkipsRecoveryCommands = plan.SkipsRecoveryCommands;
        server.Directory.HighestSkippedTimeline = Timeline.Unknown;
        server.Environment.Archive?.RestoreHistory(server.Directory, plan.Timelines);
        server.Directory.HasStandbySignal = !plan.AsPrimary && server.Directory.Content == DirectoryContent.Initialized;
        cancellationToken.ThrowIfCancellationRequested();
        if (context.HasDeadlinePassed(notAfter))
        {
            return new(StartOutcome.DeadlinePassed, "the deadline for the start had passed");
        }

        BeforeEffect?.Invoke(plan.AsPrimary ? "start as primary" : "start as standby");
        await context.WaitUntilRunnableAsync().ConfigureAwait(false);
        if (server.Start() is { } problem)
        {
            return Failed($"the server exited immediately: {problem}");
        }

        context.AdoptRunningServer();
        if (context.KillCount != killCount)
        {
            // A fence ran concurrently with this start and may have missed the new postmaster.
            context.RecordKill();
            server.KillAllProcesses();
            return new(StartOutcome.DeadlinePassed, "the server was fenced during the start");
        }

        return await WaitUntilReadyAsync(readyDeadline, cancellationToken).ConfigureAwait(false);
    }

    private async Task<StartResult> WaitUntilReadyAsync(Instant readyDeadline, CancellationToken cancellationToken)
    {
        var isReady = await context.WaitUntilAsync(CheckReady, readyDeadline, cancellationToken).ConfigureAwait(false);
        if (isReady)
        {
            return new StartResult(StartOutcome.Running, "");
        }

        return context.MonitoredInstance is null
            ? Failed("the server exited while starting")
            : new StartResult(StartOutcome.StillStarting, "the server is still starting up");
    }

    /// <summary>Returns true if the server is ready, false if it has exited, or null if it is still starting.</summary>
    private bool? CheckReady()
    {
        return context.MonitoredInstance switch
        {
            null => false,
            { AcceptsConnections: true } => true,
            _ => null,
        };
    }

    private static StartResult Failed(string detail) => new(StartOutcome.Failed, detail);
}
