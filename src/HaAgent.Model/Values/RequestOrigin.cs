namespace HaAgent.Model.Values;

/// <summary>Who sent a request, and why. It is recorded in the event journal and affects no decision.</summary>
/// <param name="Operator">The operator's name as the client stated it; null if it stated none.</param>
/// <param name="Address">The IP address of the client; null if it is unknown.</param>
/// <param name="Reason">The operator's <c>--reason</c>; null if none was given.</param>
public sealed record RequestOrigin(string? Operator = null, string? Address = null, string? Reason = null)
{
    /// <summary>The request header for <see cref="Operator"/>. Its value is percent-encoded UTF-8.</summary>
    public const string OperatorHeader = "X-HaAgent-Operator";

    /// <summary>The request header for <see cref="Reason"/>. Its value is percent-encoded UTF-8.</summary>
    public const string ReasonHeader = "X-HaAgent-Reason";

    /// <summary>The maximum number of characters in a reason.</summary>
    public const int MaxReasonLength = 500;

    public static readonly RequestOrigin Unknown = new();
}
