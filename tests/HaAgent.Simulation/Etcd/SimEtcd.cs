using System.Globalization;
using Etcdserverpb;
using Google.Protobuf;
using HaAgent.Dcs.Etcd.Client;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Records;
using HaAgent.Simulation.Kernel;
using LeaseId = HaAgent.Model.Cluster.LeaseId;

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
    public const string LogSource = "etcd2";

    private readonly SimRandom _random;

    public SimEtcd(SimWorld world, IReadOnlyList<SimHost> hosts)
    {
        World = world;
        _random = world.CreateRandom("etcd");
        Transport = new(world);
        Faults = new(this);
        ClusterId = _random.Next();
        RaftLog = new(this);
        var members = new SimEtcdMember[hosts.Count];
        Members = members;
        for (var i = 0; i < hosts.Count; i++)
        {
            members[i] = new(this, i, hosts[i]);
        }

        foreach (var member in members)
        {
            member.Raft.Restart();
        }

        _random.Pick(Members).Raft.TryWinElection(force: true);
        ScheduleTick();
    }

    public SimWorld World { get; }
    public IReadOnlyList<SimEtcdMember> Members { get; }
    public ulong ClusterId { get; private set; }
    public SimEtcdAuth Auth { get; } = new();

    /// <summary>
    /// The version that the members report. Versions before 3.4.31 and 3.5.13 may revoke leases early.
    /// </summary>
    public string Version { get; set; } = "3.5.29";

    /// <summary>
    /// True if the members act as the servers of a simulated Consul. They then differ from etcd in the timers of
    /// leases, in an operator's write to a leased key, and in a restore.
    /// </summary>
    public bool IsConsul { get; init; }

    /// <summary>The hosts whose clients cannot reach the members, because their Consul agent is stopped.</summary>
    public HashSet<string> HostsWithoutConsulAgent { get; } = [];

    /// <summary>Injects faults and performs operator actions.</summary>
    public SimEtcdFaultInjector Faults { get; }

    public SimRaftLog RaftLog { get; }

    /// <summary>The committed keys and leases. Individual members may lag behind this state.</summary>
    public SimKeyspace Keyspace => RaftLog.Keyspace;

    public SimTcpTransport Transport { get; }

    /// <summary>Simulates an exceeded space quota: puts and lease grants fail, and all other requests work.</summary>
    public bool RefusesWrites
    {
        get => RaftLog.RefusesWrites;
        set => RaftLog.RefusesWrites = value;
    }

    /// <summary>
    /// True if a deposed Raft leader can still confirm keepalives and revoke leases that were renewed through the new
    /// leader (etcd-io/etcd#15247).
    /// </summary>
    public bool HasStaleLeaderLeaseBug => EtcdVersions.RevokesLeasesEarly(Version);

    /// <summary>
    /// The Raft leader with the highest term, or null. This member may be partitioned from the others.
    /// </summary>
    public SimEtcdMember? RaftLeader =>
        Members.Where(member => !member.Process.IsDead && member.Raft.IsLeader).MaxBy(member => member.Raft.Term);

    /// <summary>The highest term that any member has seen.</summary>
    public ulong Term => Members.Max(member => member.Raft.Term);

    /// <summary>True if a Raft leader is running and a majority follows it.</summary>
    public bool HasQuorum => RaftLeader is { IsUp: true } leader && leader.Raft.HasQuorum;

    /// <summary>
    /// Returns the simulation time until a lease expires, or null if no current Raft leader tracks the lease. A deposed
    /// leader is ignored, because the next leader resets every lease to its full TTL.
    /// </summary>
    public TimeSpan? GetRemainingLeaseTime(long id) =>
        RaftLeader is { } leader && leader.Raft.Term == Term && leader.Server.Lessor.GetRemainingTime(id) is { } left
            ? leader.Host.ToSimulationTime(left)
            : null;

    public int Majority => (Members.Count / 2) + 1;

    /// <summary>Raised for each change of a key, at the time of the commit.</summary>
    public event Action<KeyChange>? KeyChanged
    {
        add => RaftLog.KeyChanged += value;
        remove => RaftLog.KeyChanged -= value;
    }

    /// <summary>
    /// Raised when a deposed Raft leader revokes leases that may have been renewed through the new leader.
    /// </summary>
    public event Action<IReadOnlyCollection<long>>? DeposedLeaderRevokedLeases;

    /// <summary>Returns the URL at which a member serves clients.</summary>
    /// <param name="member">The zero-based index of the member.</param>
    public Uri GetClientUrl(int member) =>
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
    public bool IsQuorumReachableFrom(string host)
    {
        if (!HasQuorum || HostsWithoutConsulAgent.Contains(host))
        {
            return false;
        }

        var leader = RaftLeader!;
        return Members.Any(member =>
            member.IsUp
            && World.Network.AreConnected(host, member.Name)
            && (member == leader || AreLinked(member, leader))
        );
    }

    /// <summary>Returns the next member that a health check from the host would report as alive, if any.</summary>
    public SimEtcdMember FindNextReachable(SimEtcdMember failed, SimHost host) =>
        Members
            .OrderBy(member => member.Index <= failed.Index)
            .FirstOrDefault(member => member.IsUp && World.Network.AreConnected(host.Name, member.Name), failed);

    /// <summary>Returns the committed value of the key with this full path, or null if it does not exist.</summary>
    public StoredKey? Find(string path) =>
        Keyspace.Find(path) is { } key
            ? new(path, key.Value.ToStringUtf8(), key.ModRevision, key.CreateRevision, LeaseId.FromNumber(key.Lease))
            : null;

    /// <summary>Returns the value of the leader key under a prefix such as <c>/service/batman/</c>, or null.</summary>
    public string? FindLeaderName(string prefix) => Find(JoinPath(prefix, DcsKeys.Leader))?.Value;

    /// <summary>Returns the lease id of the leader key, or 0 if the key is missing or has no lease.</summary>
    public long GetLeaderLeaseId(string prefix) => Find(JoinPath(prefix, DcsKeys.Leader))?.Lease.ToNumber() ?? 0;

    /// <summary>Returns true if the two members can reach each other in both directions.</summary>
    internal bool AreLinked(SimEtcdMember a, SimEtcdMember b) => Reaches(a, b) && Reaches(b, a);

    internal bool Reaches(SimEtcdMember from, SimEtcdMember to) =>
        !from.IsIsolated && !to.IsIsolated && World.Network.CanReach(from.Name, to.Name);

    /// <summary>
    /// Sends a message between members, without retransmission. The message is lost if the receiver restarts in the
    /// meantime.
    /// </summary>
    internal void SendToPeer(SimEtcdMember from, SimEtcdMember to, Action onArrival)
    {
        if (from == to)
        {
            onArrival();
            return;
        }

        var connected = to.Process;
        World.Network.Send(from.Name, to.Name, () =>
        {
            if (Reaches(from, to) && to.Process == connected)
            {
                connected.Deliver(onArrival);
            }
        });
    }

    /// <summary>Sends a response to the client, unless an injected fault drops or delays it.</summary>
    internal void Respond(SimEtcdMember member, SimCall call, GrpcStatus status, IMessage? response)
    {
        if (!Faults.TryIntercept(member, call, status, response))
        {
            SendToClient(member, call, status, response);
        }
    }

    /// <summary>
    /// Sends a message to the client. A lost error message for a watch stream is not always retransmitted, so the
    /// stream can be left half-open.
    /// </summary>
    internal void SendToClient(SimEtcdMember member, SimCall call, GrpcStatus status, IMessage? response) =>
        Transport.Send(
            member.Host,
            call.Caller.Host,
            () => call.Caller.Deliver(() => call.Receive(0, status, response)),
            () => !call.IsClosedByClient && !call.Caller.IsDead && (call is not SimWatchStream || _random.NextBool(0.5))
        );

    /// <summary>
    /// Decides whether to retransmit a lost request. This can happen even after the client has stopped waiting.
    /// </summary>
    internal bool ShouldRetransmit(SimCall call) =>
        !call.Caller.IsDead && (!call.IsClosedByClient || _random.NextBool(0.5));

    internal MemberListResponse BuildMemberList()
    {
        var list = new MemberListResponse();
        foreach (var member in Members)
        {
            list.Members.Add(
                new Member
                {
                    ID = member.Id,
                    Name = member.Name,
                    ClientURLs = { GetClientUrl(member.Index).OriginalString },
                }
            );
        }

        return list;
    }

    internal void Log(string message) => World.Log.Write(LogSource, message);

    internal void OnLeaderElected(SimEtcdMember leader)
    {
        Log(
            string.Create(CultureInfo.InvariantCulture, $"{leader.Name} is the Raft leader in term {leader.Raft.Term}")
        );
        if (World.Time.Now > TimeSpan.Zero)
        {
            World.Count("etcd election");
        }
    }

    internal void OnDeposedLeaderRevokedLeases(IReadOnlyCollection<long> leases)
    {
        World.Count("leases revoked by a deposed leader");
        DeposedLeaderRevokedLeases?.Invoke(leases);
    }

    internal void OnLeaseRenewed(SimEtcdMember member, long lease)
    {
        if (member.Raft.Term < Term)
        {
            Log(string.Create(CultureInfo.InvariantCulture, $"{member.Name}, deposed, confirms lease {lease:x}"));
            World.Count("deposed keepalive confirmed");
        }
    }

    /// <summary>The number of wipes, restores and deletions of all keys.</summary>
    public int RollbackCount { get; private set; }

    public bool WasRolledBack => RollbackCount > 0;

    /// <summary>Raised before a rollback, with the highest revision whose changes remain.</summary>
    public event Action<long>? RollingBack;

    internal void OnRollingBack(long revision)
    {
        RollbackCount++;
        RollingBack?.Invoke(revision);
    }

    /// <summary>
    /// Restarts all members from a snapshot. The Raft term is reset, and each lease gets its full TTL.
    /// </summary>
    internal void Restore(SimEtcdSnapshot snapshot, bool keepsClusterId)
    {
        ClusterId = keepsClusterId ? ClusterId : _random.Next();
        foreach (var member in Members)
        {
            member.Kill();
            member.Start();
            member.Raft.Wipe();
            member.Server.Restore(snapshot.Revision);
        }

        RaftLog.Restore(snapshot);
    }

    /// <summary>
    /// Restores a snapshot as a running Consul does, which requires a quorum. No server restarts, the Raft index keeps
    /// rising, and each session gets its full TTL.
    /// </summary>
    internal void RestoreOnline(SimEtcdSnapshot snapshot)
    {
        var leader = RaftLeader!.Server;
        RaftLog.AppendRestore(snapshot with { Revision = Keyspace.Revision + 1 });
        leader.Apply(RaftLog.Committed.Count);
        leader.Lessor.Reset();
        leader.Lessor.Promote();
    }

    private void ScheduleTick() => World.Time.After(_random.Milliseconds(90, 110), () =>
        {
            var first = _random.NextInt(Members.Count);
            for (var i = 0; i < Members.Count; i++)
            {
                Members[(first + i) % Members.Count].Tick();
            }

            ScheduleTick();
        });

    private static string JoinPath(string prefix, string name) =>
        prefix.EndsWith('/') ? prefix + name : $"{prefix}/{name}";
}
