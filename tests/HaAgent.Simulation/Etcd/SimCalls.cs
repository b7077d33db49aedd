using Etcdserverpb;
using Grpc.Core;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Etcd;

/// <summary>The calls that have reached one etcd member and are waiting for its response.</summary>
internal sealed class SimCalls(SimMember self, SimEtcd cluster, Chance chance)
{
    /// <summary>etcd's request timeout: five seconds plus two election timeouts.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(7);

    /// <summary>Without a Raft leader, some calls fail after this delay.</summary>
    private static readonly TimeSpan Impatience = TimeSpan.FromSeconds(0.3);

    private readonly List<SimCall> _calls = [];

    public void Add(SimCall call)
    {
        call.ArrivedAt = cluster.World.Time.Now;
        _calls.Add(call);
    }

    public void Remove(SimCall call) => _calls.Remove(call);

    public bool Waits(SimCall call) => !call.IsSettled && _calls.Contains(call);

    /// <summary>Drops all calls, because the member's process has died.</summary>
    public void End(Action<SimCall> tell)
    {
        foreach (var call in _calls)
        {
            call.IsSettled = true;
            tell(call);
        }

        _calls.Clear();
    }

    /// <summary>Fails the pending linearizable reads, as etcd does when the Raft leader changes.</summary>
    public void FailReads()
    {
        foreach (var call in _calls.Where(call => call.Request is RangeRequest).ToArray())
        {
            self.Server.Fail(call, StatusCode.Unavailable, "etcdserver: leader changed");
        }
    }

    /// <summary>Fails the calls that have timed out.</summary>
    public void Tick()
    {
        for (var i = _calls.Count - 1; i >= 0; i--)
        {
            var (call, waited) = (_calls[i], cluster.World.Time.Now - _calls[i].ArrivedAt);
            if (call.IsOver)
            {
                call.IsSettled = true;
                _calls.RemoveAt(i);
            }
            else if (waited > Patience)
            {
                self.Server.Fail(call, StatusCode.Unavailable, "etcdserver: request timed out");
            }
            else if (self.Raft.Leader is null && waited > Impatience && chance.Happens(0.02))
            {
                var isLate = chance.Happens(0.5);
                self.Server.Fail(
                    call,
                    isLate ? StatusCode.DeadlineExceeded : StatusCode.Unavailable,
                    isLate ? "context deadline exceeded" : "etcdserver: no leader"
                );
            }
        }
    }
}
