using System.Collections.Immutable;
using System.Diagnostics;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Bootstrapping;
using HaAgent.Core.Rules.Fencing;
using HaAgent.Core.Rules.Handover;
using HaAgent.Core.Rules.Lease;
using HaAgent.Core.Rules.Repair;
using HaAgent.Core.Rules.Requests;
using HaAgent.Core.Rules.Restarts;
using HaAgent.Core.Rules.Server;
using HaAgent.Core.Rules.WriteFaults;
using HaAgent.Model.Server;

namespace HaAgent.Core;

/// <summary>
/// Chooses the next action of a node by evaluating the rules. This is a pure function: the same view always yields the
/// same decision.
/// </summary>
public static class Decider
{
    /// <summary>The rule id that is reported when a rule has thrown an exception. No rule has this id.</summary>
    internal const string FailedRuleId = "D10";

    /// <summary>The rule sets in evaluation order. The first decision wins.</summary>
    public static ImmutableArray<RuleSet> RuleSets { get; } =
    [
        new(
            "Fencing",
            "Evaluated first in every iteration, these rules stop a server that must no longer accept writes.",
            _ => true,
            FencingRules.All
        )
        {
            OnFailure = RuleFailure.Exit,
        },
        new(
            "Renewal",
            "Evaluated in every iteration, these rules renew or release the lease of the leader lock.",
            _ => true,
            RenewalRules.All
        )
        {
            OnFailure = RuleFailure.Exit,
        },
        new(
            "Requests",
            "Evaluated in every iteration, this rule handles requests that arrive through the REST API.",
            _ => true,
            RequestRules.All
        )
        {
            OnFailure = RuleFailure.Skip,
        },
        new(
            "Write faults",
            "Evaluated in every iteration, these rules stop a server that hangs or cannot take writes, and fail over or restart it.",
            _ => true,
            WriteFaultRules.All
        )
        {
            OnFailure = RuleFailure.Skip,
        },
        new(
            "End of a pause",
            "This rule keeps the following ones from acting on a reading that was taken during a pause.",
            _ => true,
            ResumeRules.All
        ),
        new(
            "Handover during a job",
            "These rules hand over the leader lock while the agent sends the missing WAL or waits for the WAL archiver.",
            HandoverRules.IsRunningJob,
            HandoverRules.WhileJobRuns
        ),
        new(
            "Running job",
            "These rules apply while a job such as a start, a stop, pg_rewind or a base backup is running.",
            view => view.Job is not null,
            RunningJobRules.All
        ),
        new(
            "Shutdown",
            "These rules apply after the agent has been asked to exit.",
            view => view.State.IsShutdownRequested,
            ShutdownRules.All
        ),
        new(
            "Bootstrap",
            "These rules apply while this node is creating a new cluster.",
            view => view.State.Procedure is Bootstrap,
            BootstrapRules.All
        ),
        new(
            "Scheduled restart",
            "These rules apply while a restart is scheduled.",
            view => view.State.ScheduledRestart is not null,
            ScheduledRestartRules.All
        )
        {
            OnFailure = RuleFailure.Skip,
        },
        new(
            "Restart",
            "These rules apply during a restart that an operator has requested.",
            view => view.State.Procedure is Restart,
            RestartRules.All
        ),
        new(
            "Reinitialization",
            "These rules apply while the data directory is being replaced at an operator's request.",
            view => view.State.Procedure is Reinitialization,
            ReinitializationRules.All
        ),
        new(
            "Hold",
            "These rules apply during the cutover of a restore or a major upgrade, and to a node that has missed one or uses an abandoned DCS.",
            HoldRules.AppliesTo,
            HoldRules.All
        ),
        new(
            "Preconditions",
            "These rules check the member name, the lease guard, the data directory and the cluster's keys in the DCS.",
            _ => true,
            PreconditionRules.All
        ),
        new(
            "Handover",
            "These rules apply during a switchover, after the primary has shut down.",
            view => view.State.Procedure is Switchover,
            HandoverRules.All
        ),
        new(
            "Empty directory",
            "These rules apply when the data directory is empty and PostgreSQL is not running.",
            view => !view.IsRunning() && view.Postgres.Directory is DataDirectory.Empty,
            EmptyDirectoryRules.All
        ),
        new(
            "Stopped server",
            "These rules apply when there is a data directory but PostgreSQL is not running.",
            view => !view.IsRunning(),
            StoppedServerRules.All
        ),
        new(
            "Running primary",
            "These rules apply when PostgreSQL runs as primary, or when the leader's server hangs in an unknown role.",
            view => (view.IsPrimary() && (!view.IsStartingUp() || view.IsPaused())) || IsHungLeader(view),
            PrimaryRules.All
        ),
        new(
            "Standby leader",
            "These rules apply when PostgreSQL runs in recovery and this node leads a standby cluster.",
            view => view.IsReplica() && view.HasLeaderKey() && view.Settings.Standby is not null,
            StandbyLeaderRules.All
        ),
        new(
            "Running replica",
            "These rules apply when PostgreSQL runs in recovery, and cover promotion, replication and the election.",
            view => view.IsReplica(),
            ReplicaRules.All
        ),
        new(
            "Starting server",
            "These rules apply when PostgreSQL is starting up or does not respond to queries.",
            _ => true,
            StartingServerRules.All
        ),
    ];

    /// <summary>Evaluates the rules for a view. An exception in a rule propagates to the caller.</summary>
    public static RuleDecision Decide(NodeView view) => Decide(view, RuleSets, reportFailure: null);

    /// <summary>Evaluates the given rule sets for a view.</summary>
    /// <param name="view">The current view.</param>
    /// <param name="ruleSets">The rule sets in evaluation order.</param>
    /// <param name="reportFailure">
    /// Receives the exceptions after which the agent can safely continue. If null, all exceptions propagate.
    /// </param>
    internal static RuleDecision Decide(
        NodeView view,
        ImmutableArray<RuleSet> ruleSets,
        Action<string, Exception>? reportFailure
    )
    {
        foreach (var ruleSet in ruleSets)
        {
            try
            {
                if (ruleSet.AppliesTo(view) && ruleSet.Decide(view) is { } decision)
                {
                    return decision;
                }
            }
            catch (Exception exception) when (reportFailure is not null && MayContinueAfterFailure(ruleSet, view))
            {
                reportFailure($"the rule set \"{ruleSet.Name}\"", exception);
                if (ruleSet.OnFailure == RuleFailure.Wait)
                {
                    var reason = new Reason(ReasonId.RuleFailed, new Facts { Text = ruleSet.Name });
                    return new RuleDecision(FailedRuleId, new Decision.Wait(reason));
                }
            }
        }

        throw new UnreachableException("No rule returned a decision, although the last rule always does.");
    }

    /// <summary>Returns the rule that a method implements, so that other code need not know the rule's id.</summary>
    internal static Rule GetRule(Func<NodeView, Decision?> method) =>
        RuleSets.SelectMany(ruleSet => ruleSet.Rules).First(rule => rule.Method == method);

    private static bool MayContinueAfterFailure(RuleSet ruleSet, NodeView view) =>
        ruleSet.OnFailure switch
        {
            RuleFailure.Skip => true,

            // Keep running and wait, except in two cases: the agent was asked to exit, or this node would keep the
            // leader lock while its server is not acting as the leader.
            RuleFailure.Wait => !view.State.IsShutdownRequested && (!view.HasLeaderKey() || RunsAsLeader(view)),
            _ => false,
        };

    /// <summary>
    /// Returns whether the leader's server hangs and cannot be queried. An operator must be able to fail over from it,
    /// even if it is a standby leader or the agent has never seen its role.
    /// </summary>
    private static bool IsHungLeader(NodeView view) =>
        view.HasLease() && view.Sql() is null && view.State.WriteHealth.Fault.IsHang();

    private static bool RunsAsLeader(NodeView view) =>
        view.Settings.Standby is null ? view.IsPrimary() : view.IsRunning();
}
