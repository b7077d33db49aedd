using HaAgent.Core.Rules.Sync;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Runtime.Sync;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Sync;

public sealed class SyncWarningsTests : IDisposable
{
    private const int TooFewStandbysEventId = 2079;
    private const int MissingMemberEventId = 2080;
    private const int ExternalEditEventId = 2081;

    private readonly LogLineRecorder _log = new();
    private readonly SyncWarnings _warnings;

    public SyncWarningsTests() => _warnings = new(_log);

    public void Dispose() => _log.Dispose();

    [Fact]
    public void WarnsOnceAboutTooFewStandbys()
    {
        UpdateForOneTtl(Leader(nodeCount: 2));
        Assert.Empty(_log.WithEventId(TooFewStandbysEventId));
        UpdateForOneTtl(Leader(nodeCount: 3));

        // The member keys expire during a DCS outage, which must not cause another warning.
        Update(Leader(nodeCount: 3).WithDcsUnavailable(), WithoutMembers(Leader(nodeCount: 3), "b", "c"));
        Assert.StartsWith("synchronous_node_count is 3, but only 2", _warnings.Shortfall, StringComparison.Ordinal);
        UpdateForOneTtl(Leader(nodeCount: 3));
        Assert.Contains(
            "synchronous_node_count is 3, but only 2",
            Assert.Single(_log.WithEventId(TooFewStandbysEventId)),
            StringComparison.Ordinal
        );
        Update(Leader(nodeCount: 2));
        Assert.Null(_warnings.Shortfall);
    }

    [Fact]
    public void WarnsAboutAsynchronousCommits_UnlessStrict()
    {
        UpdateForOneTtl(WithoutMembers(Leader(isStrict: true), "b", "c"));
        Assert.Null(_warnings.Shortfall);
        UpdateForOneTtl(WithoutMembers(Leader(), "b", "c"));
        Assert.EndsWith("commits are asynchronous", _warnings.Shortfall, StringComparison.Ordinal);
    }

    /// <summary>
    /// Members are briefly absent during a restart, or before they rewrite their records after a DCS outage.
    /// </summary>
    [Fact]
    public void IgnoresBrieflyAbsentMembers()
    {
        Update(WithoutMembers(Leader(), "b", "c").WithState(s => s.With(new() { RegisteredSince = Given.Now })));
        UpdateForOneTtl(Leader());
        Assert.Empty(_log.WithEventId(TooFewStandbysEventId).Concat(_log.WithEventId(MissingMemberEventId)));
    }

    [Fact]
    public void WarnsAboutStandbyThatLeftCluster()
    {
        Update(Leader(), WithoutMembers(Leader(), "b"), WithoutMembers(Leader(), "b"));
        Assert.Contains(
            "the standby b,",
            Assert.Single(_log.WithEventId(MissingMemberEventId)),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void WarnsAboutExternalEditsOfSyncKey()
    {
        Update(
            Leader(),
            WithSyncKey(SyncState.Off),
            WithSyncKey(SyncState.Off),
            WithSyncKey(new(new("x"), 7, ["c"], new(9)))
        );
        Assert.Collection(
            _log.WithEventId(ExternalEditEventId),
            line => Assert.Contains("contains: empty or invalid", line, StringComparison.Ordinal),
            line => Assert.Contains("contains: leader x, quorum 7, standbys [c]", line, StringComparison.Ordinal)
        );
    }

    [Fact]
    public void IgnoresOwnWritesAndThoseOfAnotherLeader()
    {
        Update(Leader());
        _warnings.ExpectChange(Leader(), new SyncPolicy.SyncChange.WriteSyncKey(1, ["b", "c"], new(1)));
        Update(Leader().WithDcsUnavailable(), Leader(), WithSyncKey(new(new("a"), 1, ["b", "c"], new(2))));
        Update(
            WithSyncKey(new(new("b"), 0, ["c"], new(3))).WithLeader("b"),
            WithSyncKey(new(new("b"), 0, ["a"], new(4)))
        );
        Assert.Empty(_log.WithEventId(ExternalEditEventId));
    }

    private static Given Leader(int nodeCount = 1, bool isStrict = false) =>
        Given
            .Primary()
            .WithSettings(s => s with { Sync = new(SyncMode.On, isStrict, nodeCount, MaximumLag: null) })
            .WithCluster(c => c with { Sync = new(new("a"), 0, ["b"], new(1)) })
            .WithState(s => s.With(new() { RegisteredSince = Given.Now - TimeSpan.FromMinutes(1) }));

    private static Given WithSyncKey(SyncState sync) => Leader().WithCluster(c => c with { Sync = sync });

    private static Given WithoutMembers(Given given, params string[] names) =>
        given.WithCluster(c => c with { Members = c.Members.RemoveAll(m => names.Contains(m.Name.Value)) });

    private void UpdateForOneTtl(Given given) =>
        Update(
            given,
            given
                .Copy()
                .With(current => current with { At = current.At + current.Settings.Ttl })
                .Running(inRecovery: false)
                .WithLease(TimeSpan.Zero)
        );

    private void Update(params Given[] views) => Array.ForEach(views, view => _warnings.Update(view));
}
