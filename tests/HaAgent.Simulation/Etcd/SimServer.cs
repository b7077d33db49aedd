using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using HaAgent.Dcs.Grpc;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Etcd;

/// <summary>What one member does with the requests that reach it.</summary>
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

    /// <summary>How much of what is decided this member has in its state.</summary>
    public int Applied { get; private set; }

    /// <summary>Of the state that this member shows.</summary>
    public long Revision { get; private set; } = 1;

    /// <summary>A request comes in from the network.</summary>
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

    /// <summary>A leader says how much is decided; it is in the state soon.</summary>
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

    /// <summary>Takes up what is decided, and answers who waits for it here.</summary>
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

    /// <summary>The process is gone, and with it every connection.</summary>
    public void OnDied()
    {
        Lessor.Forget();
        _calls.End(Tell);
        _watches.End(Tell);

        // Its kernel does, but a machine that is gone as a whole says nothing.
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
            // Its caller has reset it; whether that is noticed before it is taken up is a race.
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

    /// <summary>A leader whom a majority confirms says what is current. While it is silent, whoever leads is asked again.</summary>
    private void Read(SimCall call, RangeRequest range)
    {
        if (call.IsSettled)
        {
            return;
        }

        if (_self.Raft.Leader is { } leader)
        {
            _cluster.SendToPeer(_self, leader, () => leader.Raft.Confirm(stillLeads =>
                {
                    if (stillLeads)
                    {
                        var (answer, revision, applied) = (
                            _cluster.Store.Range(range),
                            leader.Server.Revision,
                            leader.Server.Applied
                        );
                        _cluster.SendToPeer(leader, _self, () =>
                        {
                            Apply(applied);
                            Answer(call, GrpcStatus.Ok, answer, Header(revision));
                        });
                    }
                }));
        }

        _self.Process.After(AskAgainAfter, () => Read(call, range));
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
