using HaAgent.Core.State.Requests;

namespace HaAgent.Runtime.Requests;

/// <summary>
/// The status of a request. A request is first admitted or rejected, and an admitted request later finishes.
/// </summary>
public closed record RequestStatus
{
    public sealed record Admitted : RequestStatus;

    /// <summary>The request was rejected.</summary>
    /// <param name="Text">The response text. It matches Patroni's if Patroni rejects the same request.</param>
    public sealed record Rejected(RequestOutcome Outcome, string Text) : RequestStatus;

    /// <summary>The client gave up before the request was evaluated, so the request will not be carried out.</summary>
    public sealed record Withdrawn : RequestStatus;

    /// <summary>The request has been carried out, successfully or not.</summary>
    /// <param name="Text">The response text.</param>
    public sealed record Finished(RequestOutcome Outcome, string Text) : RequestStatus;
}
