using HaAgent.Core.Model;

namespace HaAgent.Core.Leadership;

/// <summary>This node has promised a leader that cannot reach the store: it leads nowhere before <paramref name="Until"/> (S1).</summary>
/// <param name="To">Who asked. The promise is as good for anybody else who leads meanwhile.</param>
/// <param name="GivenAt">Read after the question had arrived.</param>
public sealed record Promise(NodeName To, Instant GivenAt, Instant Until)
{
    /// <summary>The store has shown since then that somebody holds the leader key.</summary>
    public bool IsKeySeen { get; init; }

    /// <summary>The later end counts: a shorter promise takes back nothing.</summary>
    internal Promise After(Promise? earlier) =>
        earlier is null ? this : this with { Until = Instant.Max(Until, earlier.Until) };
}
