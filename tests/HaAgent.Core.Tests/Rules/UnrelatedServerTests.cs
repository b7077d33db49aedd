using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Fencing;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Repair;
using HaAgent.Model.Server;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules;

public class UnrelatedServerTests
{
    private const string OtherSystem = "1234567890123456789";

    /// <summary>An agent that has just started beside the primary of another cluster.</summary>
    private static Given CreateUnrelated(string? clusterName = "15/main", string scope = "demo") =>
        Given
            .Stopped()
            .Running(inRecovery: false)
            .WithAuthority(new WriteAuthority.Provisional(Given.Now + TimeSpan.FromSeconds(10)))
            .WithState(state => state with { Data = new DataEvidence() })
            .With(view =>
                view with
                {
                    Scope = scope,
                    Postgres = view.Postgres with
                    {
                        Directory = view.Directory()! with { SystemIdentifier = OtherSystem },
                        Process = new ServerProcess.Running(42, Given.Now) { ClusterName = clusterName },
                    },
                }
            );

    [Theory]
    [InlineData("15/main", "demo")]
    [InlineData("", "demo")]
    [InlineData("demo2", "demo")]
    [InlineData("", "\u00fcbung")]
    public void ExitsAndDisarmsGuard_WhenServerIsUnrelated(string clusterName, string scope)
    {
        var given = CreateUnrelated(clusterName, scope);

        Assert.False(given.AssertDecision<Decision.Exit>(ReasonId.ServerIsUnrelated).StopFirst);
        Assert.Equal(new LeaseGuardCommand.Disarm(), GuardPolicy.GetCommand(given));
    }

    [Fact]
    public void Exits_WhenClusterIsPaused() =>
        CreateUnrelated().Paused().AssertDecision<Decision.Exit>(ReasonId.ServerIsUnrelated);

    [Theory]
    [InlineData(null, "demo")]
    [InlineData("demo", "demo")]
    [InlineData("b??ro", "b\u00fcro")]
    [InlineData("b\\xc3\\xbcro", "b\u00fcro")]
    public void Fences_WhenClusterNameMayBeTheScope(string? clusterName, string scope) =>
        AssertFences(CreateUnrelated(clusterName, scope));

    [Fact]
    public void Fences_WhenClusterNameIsTheTruncatedScope() =>
        AssertFences(CreateUnrelated(new string('x', 63), new string('x', 70)));

    [Theory]
    [InlineData(OtherSystem, false)]
    [InlineData("", true)]
    public void Fences_WhenNodeRecordExists(string system, bool wasUnreadable)
    {
        var record = new NodeRecord { SystemIdentifier = system, WasUnreadable = wasUnreadable };
        AssertFences(CreateUnrelated().WithState(state => state.Apply(new RecordLoaded(record))));
    }

    [Fact]
    public void Fences_WhenInitializeKeyIsMissing() =>
        AssertFences(CreateUnrelated().WithCluster(cluster => cluster with { Initialize = null }));

    [Fact]
    public void FencesAtDeadline_WhenDcsIsUnreachable()
    {
        var given = CreateUnrelated().WithDcsUnavailable();

        Assert.IsType<LeaseGuardCommand.Arm>(GuardPolicy.GetCommand(given));
        given
            .With(view => view with { At = view.At + TimeSpan.FromSeconds(10) })
            .AssertDecision<Decision.Fence>(ReasonId.LockNotConfirmed);
    }

    [Fact]
    public void KeepsDeadlineOfEarlierAgent() =>
        Assert.IsType<LeaseGuardCommand.Arm>(
            GuardPolicy.GetCommand(CreateUnrelated().WithState(state => state with { HasInheritedDeadline = true }))
        );

    private static void AssertFences(Given given) =>
        given.AssertDecision<Decision.Fence>(ReasonId.LockHeldByOtherMember);
}
