using HaAgent.Core.Decisions;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;
using HaAgent.Shared.Nodes;
using static HaAgent.Core.Tests.Rules.Examples.RuleExample;

namespace HaAgent.Core.Tests.Rules.Examples;

/// <summary>Rule examples for the cutover of a restore or a major upgrade.</summary>
internal static class HoldExamples
{
    private static readonly LastingState Cutover = LastingState.None with
    {
        Hold = new(Generation: 1, Leader: "c", StopsServers: true),
    };

    private static readonly LastingState Restored = LastingState.None with
    {
        Generation = new(Number: 1, Leader: "c", Given.SystemId, Timeline: 9),
    };

    public static readonly RuleExample[] All =
    [
        Expect<JobSpec.Stop>(
            ReasonId.Held,
            "A cutover has begun, and the replica is running",
            With(Given.Replica(), Cutover)
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.Held,
            "The leader has stopped, and another member has the restored data",
            With(Given.Stopped("a").WithLease(TimeSpan.Zero), Cutover)
        ),
        Expect<Decision.Wait>(ReasonId.Held, "The server has stopped for a cutover", With(Given.Stopped(), Cutover)),
        Expect<Decision.Wait>(
            ReasonId.GenerationMissed,
            "The node was down during a restore, and there is no leader",
            With(Given.Stopped().WithoutLeader(), Restored)
        ),
        Expect<Decision.Fence>(ReasonId.DcsAbandoned, "The primary's DCS is abandoned", Abandon(Given.Primary())),
        Expect<JobSpec.Stop>(ReasonId.DcsAbandoned, "The replica's DCS is abandoned", Abandon(Given.Replica())),
        Expect<Decision.Wait>(
            ReasonId.DcsAbandoned,
            "The abandoned DCS has no leader",
            Abandon(Given.Stopped().WithoutLeader())
        ),
    ];

    private static Given Abandon(Given given) =>
        given.WithCluster(cluster =>
            cluster with
            {
                Mark = new(7, new(100)),
                Recovery = new(7, []) { IsCopy = true },
            }
        );

    private static Given With(Given given, LastingState record) =>
        given.WithCluster(cluster => cluster with { Operations = OperationRecords.None with { State = record } });
}
