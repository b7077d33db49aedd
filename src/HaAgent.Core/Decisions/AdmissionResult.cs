using System.Collections.Immutable;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Requests;

namespace HaAgent.Core.Decisions;

/// <summary>The result of checking whether a request from the REST API can be carried out.</summary>
internal closed record AdmissionResult
{
    public sealed record Admitted : AdmissionResult;

    /// <summary>The request is rejected with this outcome and response text.</summary>
    public sealed record Rejected(RequestOutcome Outcome, string Text) : AdmissionResult;

    /// <summary>The request can be decided only after these members have been polled.</summary>
    public sealed record PollFirst(ImmutableArray<PeerAddress> Peers) : AdmissionResult;

    /// <summary>The running job must be canceled first.</summary>
    public sealed record CancelJobFirst(ReasonId Reason) : AdmissionResult;

    /// <summary>A job is being canceled, or the leader has just changed. The request is checked again soon.</summary>
    public sealed record Deferred : AdmissionResult;
}
