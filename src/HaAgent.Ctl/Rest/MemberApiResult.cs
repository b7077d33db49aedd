namespace HaAgent.Ctl.Rest;

/// <summary>The outcome of a request to a member's REST API.</summary>
internal abstract record MemberApiResult
{
    private MemberApiResult() { }

    /// <summary>The member responded, with any status code.</summary>
    public sealed record Responded(int StatusCode, string Body) : MemberApiResult;

    /// <summary>
    /// The request was not sent, or the connection was lost. In the latter case, the member may have received the
    /// request.
    /// </summary>
    /// <param name="Reason">The error message for the operator.</param>
    public sealed record Unreachable(string Reason) : MemberApiResult;

    /// <summary>The member did not respond before the timeout, and may still be executing the request.</summary>
    public sealed record TimedOut(TimeSpan Timeout) : MemberApiResult
    {
        public string Reason => FormattableString.Invariant($"no answer within {Timeout.TotalSeconds:0} seconds");
    }
}
