using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Replication;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Tests.Replication;

/// <summary>Node <c>a</c> of a cluster with a synchronous mode: what it is shown, and which step it wants next.</summary>
internal sealed class SynchronousNode
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(150);

    private NodeView _view;

    /// <summary>The time passes between two readings: more than a reload needs.</summary>
    public SynchronousNode(SyncSettings settings, bool isPrimary = true)
    {
        _view = (isPrimary ? Given.Primary() : Given.Replica("a").LeadBy("b")).WithLease(TimeSpan.Zero).Build();
        Configure(settings);
        Sees(""); // as before the mode was switched on
    }

    /// <summary>A mode that wants one standby.</summary>
    public static SynchronousNode In(SyncMode mode, bool isStrict = false) =>
        new(new(mode, isStrict, NodeCount: 1, MaximumLag: null));

    public void Configure(SyncSettings settings) =>
        _view = _view with { Settings = _view.Settings with { Sync = settings } };

    /// <summary>Shows it the store.</summary>
    /// <param name="version">Each write gives the key another one; 0: it is not there.</param>
    public SynchronousNode Stored(long version, string leader = "", int quorum = 0, params string[] standbys)
    {
        var sync = version == 0 ? SyncState.Off : new SyncState(new(leader), quorum, [.. standbys], new(version));
        _view = _view with { Dcs = new DcsReading.Answered(_view.Cluster! with { Sync = sync }, _view.At) };
        return this;
    }

    /// <summary>Shows it the next reading of its server, and asks for the next step.</summary>
    /// <param name="names">In force.</param>
    /// <param name="standbys">Those that stream, with how many bytes they are behind.</param>
    public string Sees(string names, params (string Name, ulong Behind)[] standbys) =>
        Sees(names, checkpointerWaits: true, standbys);

    /// <inheritdoc cref="Sees(string, (string, ulong)[])"/>
    public string Sees(string names, bool checkpointerWaits, params (string Name, ulong Behind)[] standbys)
    {
        if (_view.State.Replication.NamesWritten is null || names != _view.Sql()!.SynchronousStandbyNames)
        {
            Tells(names);
        }

        var at = _view.At + Step;
        var sql = _view.Sql()! with
        {
            AskedAt = at,
            SynchronousStandbyNames = names,
            CheckpointerWaits = checkpointerWaits && names.Length > 0,
            WalSenders = [.. standbys.Select(standby => Sender(standby.Name, standby.Behind, names))],
        };
        _view = _view with { At = at, Postgres = _view.Postgres with { Sql = sql } };
        _view = _view with { State = After.Readings(_view) };
        return SyncView.Next(_view) switch
        {
            SyncView.Change.OfNames change => $"names '{change.Text}'",
            SyncView.Change.OfSync change => $"/sync {change.Quorum} of [{string.Join(',', change.Standbys)}]",
            SyncView.Change.NoSync => "no /sync",
            _ => "nothing",
        };
    }

    /// <summary>It has taken the key, and was promoted.</summary>
    public void BecomesPrimary()
    {
        var cluster = _view.Cluster!;
        var sql = _view.Sql()! with { InRecovery = false, Flushed = Given.Here, ReplicationState = null };
        _view = _view with
        {
            Dcs = new DcsReading.Answered(
                cluster with
                {
                    Leader = cluster.Leader! with { Name = _view.Self },
                },
                _view.At
            ),
            Postgres = _view.Postgres with { Sql = sql },
        };
        _view = Given.Of(_view).WithLease(TimeSpan.Zero).Build();
    }

    /// <summary>It has written these names for its server, which may not have read them yet.</summary>
    public void Tells(string names) =>
        Happens(new SyncStepBegan(Overwrites: null, names)).Happens(new SyncStepEnded(IsWritten: false, _view.At));

    public SynchronousNode Waits(TimeSpan time)
    {
        _view = _view with { At = _view.At + time };
        return this;
    }

    public SynchronousNode Happens(NodeEvent happened)
    {
        _view = _view with { State = _view.State.After(happened) };
        return this;
    }

    public Instant Now => _view.At;

    public DcsVersion SyncVersion => _view.Cluster!.Sync.Version;

    private static WalSender Sender(string name, ulong behind, string names)
    {
        var position = new Lsn(Given.Here.Value - behind);
        var state = names.Contains(name, StringComparison.Ordinal) ? "sync" : "async";
        return new(1, "replicator", name, null, "streaming", state, 0, position) { Replayed = position };
    }
}
