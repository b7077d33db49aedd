using System.Collections.Immutable;
using HaAgent.Core.Election;

namespace HaAgent.Core.Operations;

/// <summary>The result of checking whether a request from the REST API can be carried out.</summary>
internal abstract record Verdict
{
    private Verdict() { }

    public sealed record Admitted : Verdict;

    /// <summary>The request is rejected with this HTTP status and response text.</summary>
    public sealed record Refused(int Code, string Text) : Verdict;

    /// <summary>The request can be decided only after these members have been polled.</summary>
    public sealed record AskFirst(ImmutableArray<PeerAddress> Peers) : Verdict;

    /// <summary>The running job must be canceled first.</summary>
    public sealed record CancelJobFirst : Verdict;

    /// <summary>The request is checked again when a job that is being canceled has ended.</summary>
    public sealed record NotYet : Verdict;
}
