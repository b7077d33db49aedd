namespace HaAgent.Features.Routing.PgBouncer;

/// <summary>
/// A pooler or its database file could not be used. The message is meant for the operator and contains no secret.
/// </summary>
public sealed class PgBouncerException(string message, Exception? cause = null) : Exception(message, cause)
{
    /// <summary>Whether the pooler gave no response, as opposed to rejecting the login or a command.</summary>
    public bool IsUnreachable { get; init; }

    /// <summary>The error of the pooler or of the network, without the address and the advice.</summary>
    public string? Reason { get; init; }
}
