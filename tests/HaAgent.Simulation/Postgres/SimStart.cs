using HaAgent.Core.Model;
using HaAgent.Core.Replication;
using HaAgent.Core.Server;

namespace HaAgent.Simulation.Postgres;

/// <summary>
/// The agent's job that starts the server. It writes the configuration, checks the deadline, launches the postmaster,
/// and waits until it is ready.
/// </summary>
internal sealed class SimStart(AgentSide side, SimObserver observer, SqlWork sql)
{
    private static readonly TimeSpan ProbeAfterStart = TimeSpan.FromSeconds(2);

    /// <summary>A test hook that runs between the deadline check and the launch.</summary>
    public Action<string>? BeforeEffect { get; set; }

    public async Task<StartResult> RunAsync(StartPlan plan, Instant notAfter, TimeSpan timeout, CancellationToken stop)
    {
        await side.Hop().ConfigureAwait(false);
        var kills = side.Kills;
        var until = side.Now + timeout;
        switch (side.Process)
        {
            case ServerProcess.SingleUser:
                return Failed("a single-user server holds the data directory");
            case ServerProcess.Running:
                return await WaitUntilReadyAsync(until, stop).ConfigureAwait(false);
        }

        if (plan.Follow is { } follow && !follow.ConnUrl.StartsWith("postgres", StringComparison.Ordinal))
        {
            return Failed($"cannot follow {follow.Name}: its conn_url is '{follow.ConnUrl}'");
        }

        // The real adapter reads the version of the executable here and, on a standby, pg_control.
        await side.Milliseconds(1, plan.AsPrimary ? 5 : 25).ConfigureAwait(false);
        await side.Disk().ConfigureAwait(false);
        var result = await LaunchAsync(plan, notAfter, until, kills, stop).ConfigureAwait(false);
        if (result.Outcome == StartOutcome.Running)
        {
            side.Directory.HasServed |= side.Directory.IsMarked;
            await observer.AnswerAsync(side.Now + ProbeAfterStart, stop).ConfigureAwait(false);
            observer.LookSoon();
            await sql.LocalAsync(ProbeAfterStart, (_, done) => done(), stop).ConfigureAwait(false);
        }

        return result;
    }

    /// <summary>
    /// Writes the replication settings to the configuration files. This alone never makes a server writable.
    /// </summary>
    /// <returns>True if a setting changed.</returns>
    public static bool WriteFiles(SimServer server, bool asPrimary, Upstream? follow)
    {
        var url = asPrimary ? null : follow?.ConnUrl;
        var slot = url is not null && server.UsesSlots ? new NodeName(server.Name).SlotName() : null;
        // The simulated operator does not set synchronous_standby_names.
        var names = server.Directory.IsSynchronous == false ? "" : server.Directory.CommitNames;
        var changed =
            server.Directory.UpstreamUrl != url
            || server.Directory.SlotName != slot
            || server.Directory.CommitNames != names;
        server.Directory.CommitNames = names;
        server.Directory.UpstreamUrl = url;
        server.Directory.SlotName = slot;
        return changed;
    }

    private async Task<StartResult> LaunchAsync(
        StartPlan plan,
        Instant notAfter,
        Instant until,
        int kills,
        CancellationToken stop
    )
    {
        var server = side.Server;
        if (server.Faults.DiskIsFull)
        {
            return Failed("No space left on device");
        }

        if (plan.Only.IsKnown && (server.Directory.Read() as DataDirectory.Initialized)?.Identity != plan.Only)
        {
            return Failed("it is not the directory that PostgreSQL ran from");
        }

        var standbyNames = server.Directory.IsSynchronous == true ? SyncNames.Placeholder : "";
        server.Directory.CommitNames = plan.AsPrimary ? plan.CommitNames ?? server.Directory.CommitNames : standbyNames;
        WriteFiles(server, plan.AsPrimary, plan.Follow);
        server.Directory.PassedOver = Timeline.Unknown;
        server.Directory.HasStandbySignal = !plan.AsPrimary && server.Directory.Content == DirectoryContent.Initialized;
        stop.ThrowIfCancellationRequested();
        if (side.HasPassed(notAfter))
        {
            return new(StartOutcome.TooLate, "the deadline for the start had passed");
        }

        BeforeEffect?.Invoke(plan.AsPrimary ? "start as primary" : "start as standby");
        await side.Here().ConfigureAwait(false);
        if (server.Start() is { } problem)
        {
            return Failed($"the server exited immediately: {problem}");
        }

        side.Adopt();
        if (side.Kills != kills)
        {
            // A fence ran concurrently with this start and may have missed the new postmaster.
            side.CountKill();
            server.KillEverything();
            return new(StartOutcome.TooLate, "the server was fenced during the start");
        }

        return await WaitUntilReadyAsync(until, stop).ConfigureAwait(false);
    }

    private async Task<StartResult> WaitUntilReadyAsync(Instant until, CancellationToken stop)
    {
        var ready = await side.UntilAsync(CheckReady, until, stop).ConfigureAwait(false);
        if (ready)
        {
            return new StartResult(StartOutcome.Running, "");
        }

        return side.Held is null
            ? Failed("the server exited while starting")
            : new StartResult(StartOutcome.StillStarting, "the server is still starting up");
    }

    /// <returns>True if the server is ready, false if it has exited, or null if it is still starting.</returns>
    private bool? CheckReady()
    {
        return side.Held switch
        {
            null => false,
            { Accepts: true } => true,
            _ => null,
        };
    }

    private static StartResult Failed(string detail) => new(StartOutcome.Failed, detail);
}
