using HaAgent.Core.State.Requests;

namespace HaAgent.Rest.Parsing;

/// <summary>The result of parsing a request body: either a request for the HA loop or an error response.</summary>
/// <param name="Request">Null if the body was rejected.</param>
/// <param name="Code">The HTTP status of the rejection; 0 if the body was accepted.</param>
/// <param name="Text">The error message, in Patroni's wording where Patroni has one; empty if accepted.</param>
internal sealed record ParsedRequest(OperatorRequest? Request, int Code, string Text)
{
    /// <summary>Whether a failover request named a leader, and was therefore treated as a switchover.</summary>
    public bool IsFailoverWithLeader { get; init; }

    public static ParsedRequest Accept(OperatorRequest request) => new(request, Code: 0, Text: "");

    public static ParsedRequest Reject(int code, string text) => new(Request: null, code, text);
}
