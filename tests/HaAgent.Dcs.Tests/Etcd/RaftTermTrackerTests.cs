using Etcdserverpb;
using HaAgent.Dcs.Etcd.Protocol;

namespace HaAgent.Dcs.Tests.Etcd;

/// <summary>
/// Tests the tracking of etcd's Raft term. A new epoch starts when a response proves that etcd was restored or wiped.
/// </summary>
public sealed class RaftTermTrackerTests
{
    private readonly RaftTermTracker _tracker = new();

    [Fact]
    public void KeepsEpoch_OnFirstContactAndElections()
    {
        Assert.True(Accepts(term: 5));
        Assert.True(Accepts(term: 6, isLinearizableRead: true));
        Assert.Equal(new KnownTerm(Epoch: 0, Term: 6), _tracker.Known);
    }

    [Fact]
    public void RejectsLowerTerm_WhenResponseIsNotLinearizable()
    {
        Accepts(term: 6);
        Assert.False(Accepts(term: 5));
        Assert.Equal(new KnownTerm(Epoch: 0, Term: 6), _tracker.Known);
    }

    [Fact]
    public void StartsEpoch_WhenLinearizableReadHasLowerTerm()
    {
        Accepts(term: 50);
        Assert.True(Accepts(term: 2, isLinearizableRead: true));
        Assert.Equal(new KnownTerm(Epoch: 1, Term: 2), _tracker.Known);
    }

    [Fact]
    public void KeepsEpoch_WhenElectionHappenedDuringRead()
    {
        Accepts(term: 5);
        var sent = _tracker.Known;
        Accepts(term: 6);
        Assert.False(Accepts(term: 5, isLinearizableRead: true, sent: sent));
        Assert.Equal(new KnownTerm(Epoch: 0, Term: 6), _tracker.Known);
    }

    [Fact]
    public void StartsEpoch_WhenAnotherClusterResponds()
    {
        Accepts(term: 5);
        Assert.True(Accepts(term: 1, cluster: 2));
        Assert.Equal(new KnownTerm(Epoch: 1, Term: 1), _tracker.Known);
    }

    [Fact]
    public void RejectsLateResponse_FromPreviousEpoch()
    {
        Accepts(term: 50);
        var sent = _tracker.Known;
        Accepts(term: 2, isLinearizableRead: true);
        Assert.False(Accepts(term: 50, isLinearizableRead: true, sent: sent));
        Assert.Equal(new KnownTerm(Epoch: 1, Term: 2), _tracker.Known);
    }

    [Fact]
    public void StartsOneEpoch_WhenTwoReadsProveTheSameDataLoss()
    {
        var proof = new ResponseHeader { ClusterId = 1, RaftTerm = 2 };
        _tracker.EndEpoch(0, proof);
        _tracker.EndEpoch(0, proof);
        Assert.Equal(1, _tracker.Epoch);
    }

    private bool Accepts(ulong term, bool isLinearizableRead = false, ulong cluster = 1, KnownTerm? sent = null) =>
        _tracker.CheckHeader(
            new ResponseHeader { ClusterId = cluster, RaftTerm = term },
            sent ?? _tracker.Known,
            isLinearizableRead
        )
            is null;
}
