using HaAgent.Core.Cluster;
using HaAgent.Core.Node;
using HaAgent.Core.Settings;
using HaAgent.Core.Tests.Loop;
using HaAgent.Core.Upkeep;

namespace HaAgent.Core.Tests.Replication;

public sealed class Warnings_of_a_synchronous_leader : IDisposable
{
    private const int TooFew = 2079;
    private const int NoMember = 2080;
    private const int Edited = 2081;

    private readonly LinesOfTheLog _log = new();
    private readonly SyncWarnings _warnings;

    public Warnings_of_a_synchronous_leader() => _warnings = new(_log);

    public void Dispose() => _log.Dispose();

    [Fact]
    public void Say_once_that_more_standbys_are_wanted_than_there_are()
    {
        Lasts(Leader(wanted: 2));
        Assert.Empty(_log.Of(TooFew));
        Lasts(Leader(wanted: 3));

        // The member keys expire during a DCS outage.
        Look(Leader(wanted: 3).StoreSilent(), Without(Leader(wanted: 3), "b", "c"));
        Assert.StartsWith("synchronous_node_count is 3, but only 2", _warnings.Shortfall, StringComparison.Ordinal);
        Lasts(Leader(wanted: 3));
        Assert.Contains(
            "synchronous_node_count is 3, but only 2",
            Assert.Single(_log.Of(TooFew)),
            StringComparison.Ordinal
        );
        Look(Leader(wanted: 2));
        Assert.Null(_warnings.Shortfall);
    }

    [Fact]
    public void Say_that_rows_are_on_one_host_unless_commits_wait()
    {
        Lasts(Without(Leader(isStrict: true), "b", "c"));
        Assert.Null(_warnings.Shortfall);
        Lasts(Without(Leader(), "b", "c"));
        Assert.EndsWith("commits are asynchronous", _warnings.Shortfall, StringComparison.Ordinal);
    }

    /// <summary>
    /// Members are briefly absent during a restart, or before they rewrite their records after a DCS outage.
    /// </summary>
    [Fact]
    public void Miss_no_members_that_are_gone_for_a_moment()
    {
        Look(Without(Leader(), "b", "c").State(s => s.With(new() { KnownToStoreSince = Given.Now })));
        Lasts(Leader());
        Assert.Empty(_log.Of(TooFew).Concat(_log.Of(NoMember)));
    }

    [Fact]
    public void Name_a_synchronous_standby_that_has_left_the_cluster()
    {
        Look(Leader(), Without(Leader(), "b"), Without(Leader(), "b"));
        Assert.Contains("the standby b,", Assert.Single(_log.Of(NoMember)), StringComparison.Ordinal);
    }

    [Fact]
    public void Tell_of_what_somebody_else_has_written_into_the_store()
    {
        Look(Leader(), Stored(SyncState.Off), Stored(SyncState.Off), Stored(new(new("x"), 7, ["c"], new(9))));
        Assert.Collection(
            _log.Of(Edited),
            line => Assert.Contains("contains: empty or invalid", line, StringComparison.Ordinal),
            line => Assert.Contains("contains: leader x, quorum 7, standbys [c]", line, StringComparison.Ordinal)
        );
    }

    [Fact]
    public void Do_not_tell_of_its_own_writes_or_of_those_of_another_leader()
    {
        Look(Leader());
        _warnings.Expect(Leader(), new SyncView.Change.OfSync(1, ["b", "c"], new(1)));
        Look(Leader().StoreSilent(), Leader(), Stored(new(new("a"), 1, ["b", "c"], new(2))));
        Look(Stored(new(new("b"), 0, ["c"], new(3))).LeadBy("b"), Stored(new(new("b"), 0, ["a"], new(4))));
        Assert.Empty(_log.Of(Edited));
    }

    private static Given Leader(int wanted = 1, bool isStrict = false) =>
        Given
            .Primary()
            .Settings(s => s with { Sync = new(SyncMode.On, isStrict, wanted, MaximumLag: null) })
            .Store(c => c with { Sync = new(new("a"), 0, ["b"], new(1)) })
            .State(s => s.With(new() { KnownToStoreSince = Given.Now - TimeSpan.FromMinutes(1) }));

    private static Given Stored(SyncState sync) => Leader().Store(c => c with { Sync = sync });

    private static Given Without(Given given, params string[] names) =>
        given.Store(c => c with { Members = c.Members.RemoveAll(m => names.Contains(m.Name.Value)) });

    private void Lasts(Given given) =>
        Look(
            given,
            given
                .Copy()
                .With(v => v with { At = v.At + v.Settings.Ttl })
                .Running(inRecovery: false)
                .WithLease(TimeSpan.Zero)
        );

    private void Look(params Given[] views) => Array.ForEach(views, view => _warnings.Look(view));
}
