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
        Assert.True(Accepts(term: 6, isRead: true));
        Assert.Equal(new KnownTerm(Epoch: 0, Term: 6), _tracker.Known);
    }

    [Fact]
    public void RejectsLowerTerm_WhenAnswerIsNotLinearizable()
    {
        Accepts(term: 6);
        Assert.False(Accepts(term: 5));
        Assert.Equal(new KnownTerm(Epoch: 0, Term: 6), _tracker.Known);
    }

    [Fact]
    public void StartsEpoch_WhenLinearizableReadHasLowerTerm()
    {
        Accepts(term: 50);
        Assert.True(Accepts(term: 2, isRead: true));
        Assert.Equal(new KnownTerm(Epoch: 1, Term: 2), _tracker.Known);
    }

    [Fact]
    public void KeepsEpoch_WhenElectionOvertookRead()
    {
        Accepts(term: 5);
        var sent = _tracker.Known;
        Accepts(term: 6);
        Assert.False(Accepts(term: 5, isRead: true, sent: sent));
        Assert.Equal(new KnownTerm(Epoch: 0, Term: 6), _tracker.Known);
    }

    [Fact]
    public void StartsEpoch_WhenAnotherClusterAnswers()
    {
        Accepts(term: 5);
        Assert.True(Accepts(term: 1, cluster: 2));
        Assert.Equal(new KnownTerm(Epoch: 1, Term: 1), _tracker.Known);
    }

    [Fact]
    public void RejectsLateAnswer_FromPreviousEpoch()
    {
        Accepts(term: 50);
        var sent = _tracker.Known;
        Accepts(term: 2, isRead: true);
        Assert.False(Accepts(term: 50, isRead: true, sent: sent));
        Assert.Equal(new KnownTerm(Epoch: 1, Term: 2), _tracker.Known);
    }

    [Fact]
    public void StartsOneEpoch_WhenTwoReadsProveTheSameLoss()
    {
        var proof = new ResponseHeader { ClusterId = 1, RaftTerm = 2 };
        _tracker.EndEpoch(0, proof);
        _tracker.EndEpoch(0, proof);
        Assert.Equal(1, _tracker.Epoch);
    }

    private bool Accepts(ulong term, bool isRead = false, ulong cluster = 1, KnownTerm? sent = null) =>
        _tracker.CheckHeader(
            new ResponseHeader { ClusterId = cluster, RaftTerm = term },
            sent ?? _tracker.Known,
            isRead
        )
            is null;
}
