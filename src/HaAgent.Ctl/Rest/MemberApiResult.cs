namespace HaAgent.Ctl.Rest;

/// <summary>The outcome of a request to a member's REST API.</summary>
internal abstract record MemberApiResult
{
    private MemberApiResult() { }

    /// <summary>The member responded, with any status code.</summary>
    public sealed record Responded(int StatusCode, string Body) : MemberApiResult;

    /// <summary>The member has not received the request.</summary>
    /// <param name="Reason">The error message for the operator.</param>
    public sealed record Unreachable(string Reason) : MemberApiResult;

    /// <summary>
    /// The request timed out, or the connection was lost. The member may have executed the request, or may still be
    /// executing it.
    /// </summary>
    /// <param name="Reason">The error message for the operator.</param>
    public sealed record NoResponse(string Reason) : MemberApiResult;
}
