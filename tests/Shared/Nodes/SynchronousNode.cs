using HaAgent.Core.Node;
using HaAgent.Core.Rules.Sync;
using HaAgent.Core.State.Sync;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Shared.Nodes;

/// <summary>
/// Feeds readings to node <c>a</c> of a synchronous cluster, and returns the next change that the node plans to
/// <c>/sync</c> or <c>synchronous_standby_names</c>.
/// </summary>
internal sealed class SynchronousNode
{
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromMilliseconds(150);

    private NodeView _view;
    private long _lastWrittenVersion = 100;

    /// <summary>
    /// Creates the node. Each later probe advances the clock by more than the time that the agent allows for a
    /// configuration reload.
    /// </summary>
    public SynchronousNode(SyncSettings settings, bool isPrimary = true)
    {
        _view = (isPrimary ? Given.Primary() : Given.Replica("a").WithLeader("b")).WithLease(TimeSpan.Zero).Build();
        Configure(settings);
        Probe(""); // the state before the mode was turned on
    }

    /// <summary>Creates a primary with <c>synchronous_node_count</c> 1.</summary>
    public static SynchronousNode Create(SyncMode mode, bool isStrict = false) =>
        new(new(mode, isStrict, NodeCount: 1, MaximumLag: null));

    public void Configure(SyncSettings settings) =>
        _view = _view with { Settings = _view.Settings with { Sync = settings } };

    public SynchronousNode WithNoFailoverTag(string name) => WithTags(name, tags => tags with { NoFailover = true });

    public SynchronousNode WithTags(string name, Func<Tags, Tags> change)
    {
        var cluster = _view.Cluster!;
        var member = cluster.FindMember(new(name))!;
        var members = cluster.Members.Replace(member, member with { Tags = change(member.Tags) });
        _view = _view with { Dcs = new DcsReading.Available(cluster with { Members = members }, _view.At) };
        return this;
    }

    /// <summary>Sets the content of <c>/sync</c>.</summary>
    /// <param name="version">The version of the key; 0 if it is absent.</param>
    public SynchronousNode WithSyncKey(long version, string leader = "", int quorum = 0, params string[] standbys)
    {
        var sync = version == 0 ? SyncState.Off : new SyncState(new(leader), quorum, [.. standbys], new(version));
        _view = _view with { Dcs = new DcsReading.Available(_view.Cluster! with { Sync = sync }, _view.At) };
        return this;
    }

    /// <summary>Applies a new probe and describes the next planned step.</summary>
    /// <param name="names">The <c>synchronous_standby_names</c> in effect.</param>
    /// <param name="standbys">The streaming standbys, each with its lag in bytes.</param>
    public string Probe(string names, params (string Name, ulong Behind)[] standbys) =>
        Probe(names, isCheckpointerIdle: true, standbys);

    /// <summary>Applies a new probe with the given checkpointer state, and describes the next planned step.</summary>
    public string Probe(string names, bool isCheckpointerIdle, params (string Name, ulong Behind)[] standbys)
    {
        if (_view.State.Replication.NamesWritten is null || names != _view.Sql()!.SynchronousStandbyNames)
        {
            WriteNames(names);
        }

        var at = _view.At + ProbeInterval;
        var sql = _view.Sql()! with
        {
            QueriedAt = at,
            HasWaitingCommits = HasWaitingCommits,
            SynchronousStandbyNames = names,
            IsCheckpointerIdle = isCheckpointerIdle && names.Length > 0,
            WalSenders = [.. standbys.Select(standby => Sender(standby.Name, standby.Behind, names))],
        };
        _view = _view with { At = at, Postgres = _view.Postgres with { Sql = sql } };
        _view = _view with { State = StateAfter.Readings(_view) };
        return SyncPolicy.GetNextChange(_view) switch
        {
            SyncPolicy.SyncChange.SetStandbyNames change => $"names '{change.Value}'",
            SyncPolicy.SyncChange.WriteSyncKey change =>
                $"/sync {change.Quorum} of [{string.Join(',', change.Standbys)}]",
            SyncPolicy.SyncChange.ClearSyncKey => "no /sync",
            _ => "nothing",
        };
    }

    /// <summary>Carries out the planned write of <c>/sync</c>.</summary>
    public SynchronousNode WriteSyncKey()
    {
        var change = (SyncPolicy.SyncChange.WriteSyncKey)SyncPolicy.GetNextChange(_view)!;
        Apply(SyncPolicy.CreateStartEvent(_view, change)).Apply(new SyncStepEnded(IsWritten: true, _view.At));
        return WithSyncKey(++_lastWrittenVersion, "a", change.Quorum, [.. change.Standbys]);
    }

    /// <summary>Simulates acquiring the leader lock and a promotion.</summary>
    public void Promote()
    {
        var cluster = _view.Cluster!;
        var sql = _view.Sql()! with
        {
            InRecovery = false,
            Flushed = Given.DefaultLsn,
            ReplicationState = ReplicationState.None,
        };
        _view = _view with
        {
            Dcs = new DcsReading.Available(
                cluster with
                {
                    Leader = cluster.Leader! with { Name = _view.Self },
                },
                _view.At
            ),
            Postgres = _view.Postgres with { Sql = sql },
        };
        _view = Given.From(_view).WithLease(TimeSpan.Zero).Build();
    }

    /// <summary>
    /// Records that the agent has written <c>synchronous_standby_names</c>. The server may not have reloaded it yet.
    /// </summary>
    public void WriteNames(string names) =>
        Apply(new SyncStepStarted(Overwrites: null, names)).Apply(new SyncStepEnded(IsWritten: false, _view.At));

    public SynchronousNode Advance(TimeSpan time)
    {
        _view = _view with { At = _view.At + time };
        _view = _view.HasLeaderKey() ? Given.From(_view).WithLease(Given.Now - _view.At).Build() : _view;
        return this;
    }

    public SynchronousNode Apply(NodeEvent nodeEvent)
    {
        _view = _view with { State = _view.State.Apply(nodeEvent) };
        return this;
    }

    /// <summary>Whether the next probes find commits that wait for a standby.</summary>
    public bool HasWaitingCommits { get; set; }

    public NodeView View => _view;

    public Instant Now => _view.At;

    public DcsVersion SyncVersion => _view.Cluster!.Sync.Version;

    private static WalSender Sender(string name, ulong behind, string names)
    {
        var position = new Lsn(Given.DefaultLsn.Value - behind);
        var state = names.Contains(name, StringComparison.Ordinal) ? WalSenderSyncState.Sync : WalSenderSyncState.Async;
        return new(Pid: name[0], "replicator", name, null, WalSenderState.Streaming, state, 0, position)
        {
            Written = position,
            Replayed = position,
        };
    }
}
