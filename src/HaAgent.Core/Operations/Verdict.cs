using System.Collections.Immutable;
using HaAgent.Core.Election;

namespace HaAgent.Core.Operations;

/// <summary>What is to be done about an operator's request.</summary>
internal abstract record Verdict
{
    private Verdict() { }

    public sealed record Admitted : Verdict;

    /// <summary>With the HTTP status and the sentence that tools know.</summary>
    public sealed record Refused(int Code, string Text) : Verdict;

    /// <summary>These members have to say first where they are.</summary>
    public sealed record AskFirst(ImmutableArray<PeerAddress> Peers) : Verdict;

    /// <summary>A running job has to make room first.</summary>
    public sealed record CancelJobFirst : Verdict;

    /// <summary>It waits for something that is about to end.</summary>
    public sealed record NotYet : Verdict;
}
