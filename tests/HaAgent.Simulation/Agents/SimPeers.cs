using System.Collections.Immutable;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Agents;

/// <summary>The REST APIs of the other members, as one agent reaches them over the simulated network.</summary>
/// <param name="find">Returns the agent that runs on a host, or null if none is running.</param>
internal sealed class SimPeers(
    SimProcess caller,
    TimeProvider clock,
    Func<string, SimAgent?> find,
    Func<string, SimHost?> hosts
) : IPeers
{
    private SimNetwork Network => caller.Host.World.Network;

    public async Task<ImmutableArray<PeerReading>> AskAsync(
        ImmutableArray<PeerAddress> peers,
        TimeSpan timeout,
        CancellationToken stop
    ) => [.. await Task.WhenAll(peers.Select(peer => AskOne(peer, timeout)))];

    public async Task<ImmutableArray<ConsentReading>> AskConsentAsync(
        ImmutableArray<PeerAddress> peers,
        string question,
        TimeSpan timeout,
        CancellationToken stop
    ) => [.. await Task.WhenAll(peers.Select(peer => AskConsent(peer, timeout)))];

    public void WarmUp(ImmutableArray<PeerAddress> peers)
    {
        // The simulated network has no connection setup cost, so there is nothing to prepare.
    }

    private Task<ConsentReading> AskConsent(PeerAddress peer, TimeSpan timeout)
    {
        var answer = new TaskCompletionSource<ConsentReading>();
        var target = new Uri(peer.ApiUrl).Host;
        void Answer(TimeSpan? promisedFor, string detail) =>
            caller.Deliver(() => answer.TrySetResult(new(peer.Name, promisedFor, detail)));

        caller.After(caller.Host.ToRun(timeout), () => Answer(null, "request timed out"));
        Network.Send(caller.Host.Name, target, () =>
        {
            if (find(target) is { Process.Host.HasOldCertificate: false } agent)
            {
                agent.Process.Deliver(() =>
                    agent.GivePromise(new(caller.Host.Name), (promisedFor, detail) =>
                        Network.Send(target, caller.Host.Name, () => Answer(promisedFor, detail))
                    )
                );
            }
        });
        return answer.Task;
    }

    private Task<PeerReading> AskOne(PeerAddress peer, TimeSpan timeout)
    {
        var askedAt = Instant.Now(clock);
        var answer = new TaskCompletionSource<PeerReading>();
        var target = new Uri(peer.ApiUrl).Host;
        void Answer(PeerAnswer with) => caller.Deliver(() => answer.TrySetResult(new(peer.Name, askedAt, with)));
        void Reply(PeerAnswer with) => Network.Send(target, caller.Host.Name, () => Answer(with));

        caller.After(caller.Host.ToRun(timeout), () => Answer(new PeerAnswer.Unreachable(PeerSilence.TimedOut)));
        Network.Send(caller.Host.Name, target, () =>
        {
            if (find(target) is { Process.Host.HasOldCertificate: true })
            {
                Reply(new PeerAnswer.Unreachable(PeerSilence.TlsFailed));
            }
            else if (find(target) is { } agent)
            {
                agent.Process.Deliver(() => agent.GiveAnswer(Reply));
            }
            else if (hosts(target) is { IsFrozen: false })
            {
                Reply(new PeerAnswer.Unreachable(PeerSilence.Refused));
            }
        });
        return answer.Task;
    }
}
