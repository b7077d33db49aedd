namespace HaAgent.Ctl.Rest;

/// <summary>The outcome of a request to a member's REST API.</summary>
internal abstract record ApiAnswer
{
    private ApiAnswer() { }

    /// <summary>The member responded, with any status code.</summary>
    public sealed record Responded(int Code, string Body) : ApiAnswer;

    /// <summary>
    /// The connection could not be established or was lost. In the second case the request may have arrived.
    /// </summary>
    /// <param name="Why">The error message for the operator.</param>
    public sealed record Unreachable(string Why) : ApiAnswer;

    /// <summary>The member did not respond before the timeout. It is probably still executing the request.</summary>
    public sealed record TimedOut(TimeSpan WaitedFor) : ApiAnswer
    {
        public string Why => FormattableString.Invariant($"no answer within {WaitedFor.TotalSeconds:0} seconds");
    }
}
