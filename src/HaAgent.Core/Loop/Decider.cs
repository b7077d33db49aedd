using System.Collections.Immutable;
using System.Diagnostics;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Pump;
using HaAgent.Core.Rules;
using HaAgent.Core.Server;

namespace HaAgent.Core.Loop;

/// <summary>From everything one node knows to the one thing it does next. Pure: the same view always yields the same decision.</summary>
public static class Decider
{
    /// <summary>The order in which the rules are asked. Some tables have an answer for each view that they are read for: then nothing below them is read.</summary>
    public static ImmutableArray<RuleTable> Tables { get; } =
    [
        new("Fencing", "first, in every turn", _ => true, Fencing.Rules) { OnFailure = RuleFailure.Exit },
        new("Renewal", "second, in every turn", _ => true, Renewal.Rules) { OnFailure = RuleFailure.Exit },
        new("Requests", "in every turn", _ => true, Requests.Rules) { OnFailure = RuleFailure.Skip },
        new(
            "Switchover, archiving",
            "while the agent is to end, its server is down, and an archiver still works",
            Switchover.GoesOnBesideJob,
            Switchover.WhileArchiving
        ),
        new("Running job", "while a job runs; then nothing below is", v => v.Job is not null, RunningJob.Rules),
        new(
            "Shutdown",
            "once the agent was told to end; then nothing below is",
            v => v.State.ShutdownRequested,
            Shutdown.Rules
        ),
        new(
            "Bootstrap",
            "while this node creates the cluster; then nothing below is",
            v => v.State.Operation is Bootstrap,
            Bootstrap.Rules
        ),
        new(
            "Schedule",
            "when a restart is planned for later",
            v => v.State.ScheduledRestart is not null,
            Schedule.Rules
        )
        {
            OnFailure = RuleFailure.Skip,
        },
        new("Restart", "while a restart is under way", v => v.State.Operation is Restart, Restart.Rules),
        new(
            "Reinitialization",
            "while a new copy is to be made",
            v => v.State.Operation is Reinitialization,
            Reinitialization.Rules
        ),
        new("Gates", "before what the server's role asks for", _ => true, Gates.Rules),
        new(
            "Switchover",
            "from the stop of an old primary until the key is somebody else's",
            v => v.State.Operation is Switchover,
            Switchover.WhileDown
        ),
        new(
            "Empty directory",
            "when there is neither a data directory nor a server",
            v => !v.Running() && v.Postgres.Directory is DataDirectory.Empty,
            EmptyDirectory.Rules
        ),
        new("Stopped server", "when there is a data directory and no server", v => !v.Running(), StoppedServer.Rules),
        new(
            "Running primary",
            "when the server runs as primary",
            v => v.IsPrimary() && (!v.IsStartingUp() || v.Paused()),
            RunningPrimary.Rules
        ),
        new(
            "Standby leader",
            "when the server runs in recovery, and this node holds the leader key of a standby cluster; then nothing below is",
            v => v.IsReplica() && v.HasKey() && v.Settings.Standby is not null,
            StandbyLeader.Rules
        ),
        new("Running replica", "when the server runs in recovery", v => v.IsReplica(), RunningReplica.Rules),
        new(
            "Starting server",
            "when a server runs that is starting up, or cannot be asked what it is",
            _ => true,
            StartingServer.Rules
        ),
    ];

    /// <summary>Applies the rules to a view. An exception in a rule is passed on to the caller.</summary>
    public static Ruled Decide(NodeView view) => Decide(view, Tables, faults: null);

    /// <param name="faults">If given, it receives the exceptions after which the agent can safely go on.</param>
    internal static Ruled Decide(NodeView view, ImmutableArray<RuleTable> tables, FaultBarrier? faults)
    {
        ArgumentNullException.ThrowIfNull(view);
        foreach (var table in tables)
        {
            try
            {
                if (table.IsReadFor(view) && table.Decide(view) is { } ruled)
                {
                    return ruled;
                }
            }
            catch (Exception e) when (faults is not null && MayContinueAfterFailure(table, view))
            {
                faults.Report($"the rule table \"{table.Name}\"", e);
                if (table.OnFailure == RuleFailure.Wait)
                {
                    return new("E10", new Decision.Wait(new(ReasonId.RuleFailed, new() { Text = table.Name })));
                }
            }
        }

        throw new UnreachableException("no rule has decided: the last one always does");
    }

    private static bool MayContinueAfterFailure(RuleTable table, NodeView view) =>
        table.OnFailure switch
        {
            RuleFailure.Skip => true,

            // Waiting would ignore a request to exit, or keep the lock from members whose server could lead.
            RuleFailure.Wait => !view.State.ShutdownRequested && (!view.HasKey() || RunsAsLeader(view)),
            _ => false,
        };

    private static bool RunsAsLeader(NodeView view) =>
        view.Settings.Standby is null ? view.IsPrimary() : view.Running();
}
