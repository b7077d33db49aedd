using System.Collections.Immutable;
using HaAgent.Core.Model;

namespace HaAgent.Core.Election;

/// <summary>The other members' REST APIs.</summary>
public interface IPeers
{
    /// <summary>Asks all of them at once for their answers. Always one reading each, in the order given.</summary>
    Task<ImmutableArray<PeerReading>> AskAsync(
        ImmutableArray<PeerAddress> peers,
        TimeSpan timeout,
        CancellationToken stop
    );

    /// <summary>Asks all of them at once for the promise to lead nowhere for a while. Always one reading each, in the order given.</summary>
    /// <param name="question">The body of <c>POST /failsafe</c>, JSON.</param>
    Task<ImmutableArray<ConsentReading>> AskConsentAsync(
        ImmutableArray<PeerAddress> peers,
        string question,
        TimeSpan timeout,
        CancellationToken stop
    );

    /// <summary>Opens the connections that an election will need.</summary>
    void WarmUp(ImmutableArray<PeerAddress> peers);
}

/// <summary>What one member answered to <c>POST /failsafe</c>.</summary>
/// <param name="PromisedFor">For how long from the question it leads nowhere; null: it has not agreed, or has not answered.</param>
/// <param name="Detail">For the operator: why not.</param>
public readonly record struct ConsentReading(NodeName Name, TimeSpan? PromisedFor, string Detail)
{
    /// <summary>A member of another kind promises its <c>ttl</c> and does not name it. None of them takes a shorter one.</summary>
    public static readonly TimeSpan ShortestOfPeers = TimeSpan.FromSeconds(20);

    /// <summary>Up to where it has received WAL; unknown: it does not say.</summary>
    public Lsn Position { get; init; }
}

/// <param name="ApiUrl">As published; used unchanged.</param>
public readonly record struct PeerAddress(NodeName Name, string ApiUrl);
