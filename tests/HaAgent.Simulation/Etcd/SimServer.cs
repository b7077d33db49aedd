using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using HaAgent.Dcs.Grpc;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Etcd;

/// <summary>Handles the client requests that reach one etcd member.</summary>
internal sealed class SimServer
{
    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromSeconds(0.5);

    private readonly SimMember _self;
    private readonly SimEtcd _cluster;
    private readonly Chance _chance;
    private readonly SimWatches _watches;
    private readonly SimCalls _calls;

    public SimServer(SimMember self, SimEtcd cluster)
    {
        _self = self;
        _cluster = cluster;
        _chance = cluster.World.Stream($"server {self.Name}");
        _watches = new(self, cluster, _chance);
        _calls = new(self, cluster, _chance);
        Lessor = new(self, cluster, _chance);
        Renewals = new(self, cluster);
    }

    public SimLessor Lessor { get; }
    public SimRenewals Renewals { get; }

    /// <summary>The number of committed commands that this member has applied.</summary>
    public int Applied { get; private set; }

    /// <summary>The revision that this member has applied.</summary>
    public long Revision { get; private set; } = 1;

    public void Arrive(SimCall call)
    {
        if (_self.Process.IsDead)
        {
            if (!_self.Host.IsFrozen)
            {
                _cluster.Tell(_self, call, GrpcStatus.Broken("connection refused"), null);
            }

            return;
        }

        _calls.Add(call);
        _self.Process.Deliver(() => Take(call));
    }

    public void Tick()
    {
        Lessor.Look();
        _calls.Tick();
        Lessor.ProposeEnds();
    }

    /// <summary>Applies the commands up to the leader's commit index after a short random delay.</summary>
    public void Learn(int decided)
    {
        if (decided > Applied)
        {
            _self.Process.After(
                _chance.Happens(0.02) ? _chance.Milliseconds(1, 30) : _chance.Milliseconds(0, 0.5),
                () => Apply(decided)
            );
        }
    }

    /// <summary>Applies committed commands and responds to the calls that wait for them at this member.</summary>
    public void Apply(int decided)
    {
        while (Applied < decided)
        {
            var (command, result) = _cluster.State.Decided[Applied++];
            Revision = result.Revision;
            if (command.Kind == CommandKind.Revoke)
            {
                Lessor.Remove(command.Lease);
            }
            else if (_self.Raft.IsLeader && result.Answer is LeaseGrantResponse granted)
            {
                Lessor.Add(granted.ID, granted.TTL);
            }

            if (command.Call is { } call && _calls.Waits(call))
            {
                Answer(call, result.Status, result.Answer, Header(result.Revision));
            }
        }

        _watches.Deliver();
    }

    public void OnLeaderChanged()
    {
        if (!_self.Raft.IsLeader)
        {
            Lessor.Demote();
        }

        if (_self.Raft.Leader is not null)
        {
            _calls.FailReads();
        }
    }

    /// <summary>Closes all connections when the process dies.</summary>
    public void OnDied()
    {
        Lessor.Forget();
        _calls.End(Tell);
        _watches.End(Tell);

        // The kernel resets the connections, unless the whole host is frozen.
        void Tell(SimCall call)
        {
            if (!_self.Host.IsFrozen)
            {
                _cluster.Tell(_self, call, GrpcStatus.Broken("connection reset by peer"), null);
            }
        }
    }

    public void Restore(long revision) => (Revision, Applied) = (revision, 0);

    public ResponseHeader Header(long revision) =>
        new()
        {
            ClusterId = _cluster.ClusterId,
            MemberId = _self.Id,
            RaftTerm = _self.Raft.Term,
            Revision = revision,
        };

    public void Answer(SimCall call, GrpcStatus status, IMessage? answer, ResponseHeader header)
    {
        if (call.IsSettled)
        {
            return;
        }

        call.IsSettled = true;
        _calls.Remove(call);
        answer?.Descriptor.FindFieldByName("header").Accessor.SetValue(answer, header);
        _cluster.Answer(_self, call, status, answer);
    }

    public void Fail(SimCall call, StatusCode code, string message) =>
        Answer(call, new(code, message, GrpcOrigin.Server), null, Header(Revision));

    private void Take(SimCall call)
    {
        if (call.IsOver)
        {
            // The client has canceled the call. The server may or may not notice that before it handles the request.
            if (call is SimStream || _chance.Happens(0.5))
            {
                call.IsSettled = true;
                _calls.Remove(call);
                return;
            }

            _cluster.World.Count("etcd late request");
        }

        if (_cluster.Auth.Judge(call.Request, call.Token) is { } refusal)
        {
            if (call is SimStream stream)
            {
                _calls.Remove(call);
                _watches.Refuse(stream);
                return;
            }

            Answer(call, refusal, null, Header(Revision));
            return;
        }

        Dispatch(call);
    }

    private void Dispatch(SimCall call)
    {
        switch (call.Request)
        {
            case RangeRequest range:
                Read(call, range);
                break;
            case TxnRequest transaction:
                Propose(call, CommandKind.Transaction, transaction);
                break;
            case LeaseGrantRequest grant:
                Propose(call, CommandKind.Grant, grant, grant.ID != 0 ? grant.ID : (long)(_chance.Next() >> 1));
                break;
            case LeaseKeepAliveRequest renewal:
                Renewals.Begin(call, renewal.ID);
                break;
            case AuthenticateRequest login:
                Propose(call, CommandKind.Authenticate, login);
                break;
            case StatusRequest:
                Answer(call, GrpcStatus.Ok, new StatusResponse { Version = _cluster.Version }, Header(Revision));
                break;
            case MemberListRequest:
                Answer(call, GrpcStatus.Ok, _cluster.MemberList(), Header(Revision));
                break;
            case WatchRequest watch:
                _calls.Remove(call);
                _watches.Begin((SimStream)call, watch.CreateRequest);
                break;
            default:
                throw new NotSupportedException(call.Request.Descriptor.Name);
        }
    }

    /// <summary>
    /// Performs a linearizable read through the Raft leader, and retries until a leader with a quorum responds.
    /// </summary>
    private void Read(SimCall call, RangeRequest range)
    {
        if (call.IsSettled)
        {
            return;
        }

        if (_self.Raft.Leader is { } leader)
        {
            _cluster.SendToPeer(_self, leader, () => leader.Raft.Confirm(isStillLeader =>
                {
                    if (isStillLeader)
                    {
                        CompleteRead(call, range, leader);
                    }
                }));
        }

        _self.Process.After(AskAgainAfter, () => Read(call, range));
    }

    private void CompleteRead(SimCall call, RangeRequest range, SimMember leader)
    {
        var answer = _cluster.Store.Range(range);
        var revision = leader.Server.Revision;
        var readIndex = leader.Server.Applied;
        _cluster.SendToPeer(leader, _self, () =>
        {
            Apply(readIndex);
            Answer(call, GrpcStatus.Ok, answer, Header(revision));
        });
    }

    private void Propose(SimCall call, CommandKind kind, IMessage request, long lease = 0)
    {
        var cause = new KeyCause(ChangeCause.Client, call.Caller.Host.Name);
        if (!_self.Raft.Propose(new(kind, request, cause, lease, call)))
        {
            Fail(call, StatusCode.Unknown, "raft proposal dropped");
        }
    }
}
