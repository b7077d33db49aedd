using System.Globalization;
using Etcdserverpb;
using Google.Protobuf;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Records;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Etcd;

/// <summary>
/// A simulated etcd cluster with one member per host. The real etcd client runs against it unchanged.
/// </summary>
/// <remarks>
/// All members share one log of committed commands. Each member has its own applied index and its own view of the term
/// and the leader. Only behavior that the client can observe is simulated.
/// </remarks>
internal sealed class SimEtcd
{
    /// <summary>The source name of this class's lines in the simulation log.</summary>
    public const string JournalName = "etcd2";

    private readonly Chance _chance;

    public SimEtcd(SimWorld world, IReadOnlyList<SimHost> hosts)
    {
        World = world;
        _chance = world.Stream("etcd");
        Wire = new(world);
        Faults = new(this);
        ClusterId = _chance.Next();
        State = new(this);
        var members = new SimMember[hosts.Count];
        Members = members;
        for (var i = 0; i < hosts.Count; i++)
        {
            members[i] = new(this, i, hosts[i]);
        }

        foreach (var member in members)
        {
            member.Raft.Restart();
        }

        _chance.OneOf(Members).Raft.TryWin(evenIfOthersHearALeader: true);
        ScheduleTick();
    }

    public SimWorld World { get; }
    public IReadOnlyList<SimMember> Members { get; }
    public ulong ClusterId { get; private set; }
    public SimAuth Auth { get; } = new();

    /// <summary>
    /// The version that the members report. Versions before 3.4.31 and 3.5.13 may revoke leases early.
    /// </summary>
    public string Version { get; set; } = "3.5.17";

    /// <summary>Injects faults and performs operator actions.</summary>
    public SimFaults Faults { get; }

    public SimState State { get; }

    /// <summary>The committed keys and leases. Individual members may lag behind this state.</summary>
    public SimStore Store => State.Store;

    public SimWire Wire { get; }

    /// <summary>Simulates an exceeded space quota: puts and lease grants fail, and all other requests work.</summary>
    public bool RefusesWrites
    {
        get => State.RefusesWrites;
        set => State.RefusesWrites = value;
    }

    /// <summary>
    /// True if a deposed Raft leader can still confirm keepalives and revoke leases that were renewed through the new
    /// leader (etcd-io/etcd#15247).
    /// </summary>
    public bool EndsLeasesOfOthers => Dcs.Etcd.EtcdVersions.Warning(Version) is not null;

    /// <summary>The Raft leader with the highest term, or null. It may be partitioned and not know it yet.</summary>
    public SimMember? RaftLeader =>
        Members.Where(member => !member.Process.IsDead && member.Raft.IsLeader).MaxBy(member => member.Raft.Term);

    /// <summary>The highest term that any member has seen.</summary>
    public ulong Term => Members.Max(member => member.Raft.Term);

    /// <summary>True if a Raft leader is running and a majority follows it.</summary>
    public bool HasQuorum => RaftLeader is { IsUp: true } leader && leader.Raft.IsFollowed;

    /// <summary>
    /// Returns the simulation time until a lease expires, or null if there is no current Raft leader or it does not
    /// know the lease. A deposed leader is ignored, because the next leader resets every lease to its full TTL.
    /// </summary>
    public TimeSpan? LeaseLeft(long id) =>
        RaftLeader is { } leader && leader.Raft.Term == Term && leader.Server.Lessor.Left(id) is { } left
            ? leader.Host.ToRun(left)
            : null;

    public int Majority => (Members.Count / 2) + 1;

    /// <summary>Raised for each change of a key, at the time of the commit.</summary>
    public event Action<KeyChange>? KeyChanged
    {
        add => State.KeyChanged += value;
        remove => State.KeyChanged -= value;
    }

    /// <summary>Raised when a deposed Raft leader revokes leases that may have been renewed elsewhere.</summary>
    public event Action? EndedByOthers;

    /// <param name="member">The zero-based index of the member.</param>
    public Uri ClientUrl(int member) =>
        new(string.Create(CultureInfo.InvariantCulture, $"http://{Members[member].Name}:2379/"));

    /// <summary>Opens a gRPC channel from a process to the member at <paramref name="address"/>.</summary>
    public IGrpcChannel Connect(SimProcess caller, Uri address)
    {
        var member = Members.Single(member =>
            string.Equals(member.Name, address.Host, StringComparison.OrdinalIgnoreCase)
        );
        return new SimChannel(this, caller, member);
    }

    /// <summary>Returns true if a client on this host could complete a linearizable read now.</summary>
    public bool AnswersMajorityFrom(string host)
    {
        if (!HasQuorum)
        {
            return false;
        }

        var leader = RaftLeader!;
        return Members.Any(member =>
            member.IsUp && World.Network.ReachBoth(host, member.Name) && (member == leader || AreLinked(member, leader))
        );
    }

    /// <summary>Returns the committed value of the key with this full path, or null if it does not exist.</summary>
    public StoredKey? Find(string path) =>
        Store.Find(path) is { } key
            ? new(path, key.Value.ToStringUtf8(), key.ModRevision, key.CreateRevision, key.Lease)
            : null;

    /// <summary>Returns the value of the leader key under a prefix such as <c>/service/batman/</c>, or null.</summary>
    public string? Leader(string prefix) => Find(PathOf(prefix, DcsKeys.Leader))?.Value;

    /// <summary>Returns the lease id of the leader key, or 0 if the key is missing or has no lease.</summary>
    public long LeaderLease(string prefix) => Find(PathOf(prefix, DcsKeys.Leader))?.Lease ?? 0;

    /// <summary>Returns true if the two members can reach each other in both directions.</summary>
    internal bool AreLinked(SimMember a, SimMember b) => Reaches(a, b) && Reaches(b, a);

    internal bool Reaches(SimMember from, SimMember to) =>
        !from.IsIsolated && !to.IsIsolated && World.Network.Reaches(from.Name, to.Name);

    /// <summary>
    /// Sends a message between members, without retransmission. It is lost if the receiver restarts in the meantime.
    /// </summary>
    internal void SendToPeer(SimMember from, SimMember to, Action arrive)
    {
        if (from == to)
        {
            arrive();
            return;
        }

        var connected = to.Process;
        World.Network.Send(from.Name, to.Name, () =>
        {
            if (Reaches(from, to) && to.Process == connected)
            {
                connected.Deliver(arrive);
            }
        });
    }

    /// <summary>Sends a response to the client, unless an injected fault drops or delays it.</summary>
    internal void Answer(SimMember member, SimCall call, GrpcStatus status, IMessage? answer)
    {
        if (!Faults.Takes(member, call, status, answer))
        {
            Tell(member, call, status, answer);
        }
    }

    /// <summary>
    /// Sends a message to the client. The error that ends a stream is not always retransmitted, which leaves the stream
    /// half-open.
    /// </summary>
    internal void Tell(SimMember member, SimCall call, GrpcStatus status, IMessage? answer) =>
        Wire.Send(
            member.Host,
            call.Caller.Host,
            () => call.Caller.Deliver(() => call.Arrive(0, status, answer)),
            () => !call.IsOver && !call.Caller.IsDead && (call is not SimStream || _chance.Happens(0.5))
        );

    /// <summary>A request may still be retransmitted after the client has stopped waiting for it.</summary>
    internal bool IsWorthSending(SimCall call) => !call.Caller.IsDead && (!call.IsOver || _chance.Happens(0.5));

    internal MemberListResponse MemberList()
    {
        var list = new MemberListResponse();
        foreach (var member in Members)
        {
            list.Members.Add(
                new Member
                {
                    ID = member.Id,
                    Name = member.Name,
                    ClientURLs = { ClientUrl(member.Index).OriginalString },
                }
            );
        }

        return list;
    }

    internal void Note(string what) => World.Journal.Write(JournalName, what);

    internal void NoteElection(SimMember leader)
    {
        Note(
            string.Create(CultureInfo.InvariantCulture, $"{leader.Name} is the Raft leader in term {leader.Raft.Term}")
        );
        if (World.Time.Now > TimeSpan.Zero)
        {
            World.Count("etcd election");
        }
    }

    internal void NoteEndedByOthers()
    {
        World.Count("leases revoked by a deposed leader");
        EndedByOthers?.Invoke();
    }

    internal void NoteRenewed(SimMember by, long lease)
    {
        if (by.Raft.Term < Term)
        {
            Note(string.Create(CultureInfo.InvariantCulture, $"{by.Name}, deposed, confirms lease {lease:x}"));
            World.Count("deposed keepalive confirmed");
        }
    }

    /// <summary>The number of wipes, restores and deletions of all keys.</summary>
    public int Rollbacks { get; private set; }

    public bool WasRolledBack => Rollbacks > 0;

    /// <summary>Raised before a rollback, with the highest revision whose changes remain.</summary>
    public event Action<long>? RollingBack;

    internal void NoteRollback(long revision)
    {
        Rollbacks++;
        RollingBack?.Invoke(revision);
    }

    /// <summary>
    /// Restarts all members from a snapshot. The Raft term is reset, and each lease gets its full TTL.
    /// </summary>
    internal void Restore(EtcdSnapshot snapshot, bool keepsClusterId)
    {
        ClusterId = keepsClusterId ? ClusterId : _chance.Next();
        foreach (var member in Members)
        {
            member.Kill();
            member.Start();
            member.Raft.Wipe();
            member.Server.Restore(snapshot.Revision);
        }

        State.Restore(snapshot);
    }

    private void ScheduleTick() => World.Time.After(_chance.Milliseconds(90, 110), () =>
        {
            var first = _chance.Below(Members.Count);
            for (var i = 0; i < Members.Count; i++)
            {
                Members[(first + i) % Members.Count].Tick();
            }

            ScheduleTick();
        });

    private static string PathOf(string prefix, string name) =>
        prefix.EndsWith('/') ? prefix + name : $"{prefix}/{name}";
}
