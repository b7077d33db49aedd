using System.Collections.Immutable;
using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;

namespace HaAgent.Core.Tests.Loop;

/// <summary>Fake members that respond to failsafe requests. They are unreachable in elections.</summary>
internal sealed class MembersWhoPromise(VirtualTime time) : IPeers
{
    private readonly NoPeers _inElections = new();

    /// <summary>The duration that each member promises, by name. A member without an entry does not respond.</summary>
    public Dictionary<string, TimeSpan> Promise { get; } = [];

    /// <summary>The response time of each member.</summary>
    public TimeSpan Takes { get; set; } = TimeSpan.FromMilliseconds(5);

    /// <summary>The time and the recipients of each round of requests.</summary>
    public List<(Instant At, string Whom)> Asked { get; } = [];

    public Task<ImmutableArray<PeerReading>> AskAsync(
        ImmutableArray<PeerAddress> peers,
        TimeSpan timeout,
        CancellationToken stop
    ) => _inElections.AskAsync(peers, timeout, stop);

    public async Task<ImmutableArray<ConsentReading>> AskConsentAsync(
        ImmutableArray<PeerAddress> peers,
        string question,
        TimeSpan timeout,
        CancellationToken stop
    )
    {
        Asked.Add((time.Now, string.Join(",", peers.Select(peer => peer.Name))));
        await Task.Delay(Takes < timeout ? Takes : timeout, time, stop);
        return
        [
            .. peers.Select(peer =>
                Takes < timeout && Promise.TryGetValue(peer.Name.Value, out var length)
                    ? new ConsentReading(peer.Name, length, "")
                    : new ConsentReading(peer.Name, PromisedFor: null, "no answer in time")
            ),
        ];
    }

    public void WarmUp(ImmutableArray<PeerAddress> peers) { }
}

/// <summary>An in-memory promise file that can simulate a full disk.</summary>
internal sealed class PromisesInMemory : IPromiseFile
{
    public Promise? Saved { get; set; }

    public bool IsFull { get; set; }

    public Promise? Read() => Saved;

    public Task<bool> SaveAsync(Promise promise, CancellationToken stop)
    {
        Saved = IsFull ? Saved : promise;
        return Task.FromResult(!IsFull);
    }

    public Task ForgetAsync(Promise promise, CancellationToken stop)
    {
        Saved = Saved == promise ? null : Saved;
        return Task.CompletedTask;
    }
}
