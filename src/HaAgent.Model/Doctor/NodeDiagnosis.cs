using HaAgent.Model.Findings;

namespace HaAgent.Model.Doctor;

/// <summary>The response to <c>POST /diagnose</c>.</summary>
/// <param name="ReceivedAt">The member's wall clock when the request arrived.</param>
/// <param name="SentAt">The member's wall clock when the response was sent.</param>
/// <param name="Leader">The leader in the member's current DCS snapshot: empty for none, null without one.</param>
/// <param name="Findings">The results of running all of the member's checks.</param>
/// <param name="Parameters">Null if PostgreSQL could not be queried.</param>
public sealed record DiagnosisReply(
    DateTimeOffset ReceivedAt,
    DateTimeOffset SentAt,
    string? Leader,
    Finding[] Findings,
    ComparedParameters? Parameters
)
{
    /// <summary>The path in the REST API, without the leading slash.</summary>
    public const string Path = "diagnose";
}

/// <summary>The parameters of a server, for the comparison with the other members.</summary>
/// <param name="Values">The parameters that differ from PostgreSQL's defaults, with secrets masked.</param>
/// <param name="RoleParameters">The parameters that the configuration sets differently for each role.</param>
public sealed record ComparedParameters(ParameterSetting[] Values, string[] RoleParameters);

/// <summary>A measured value, or the reason why there is none.</summary>
public sealed record Measurement<T>(T? Value, string? Error)
    where T : class;

/// <summary>The outcome of a login to another member's PostgreSQL server.</summary>
/// <param name="Error">The error message; null if the login worked.</param>
public sealed record LoginResult(string User, LoginOutcome Outcome, string? Error);

public enum LoginOutcome
{
    Accepted,

    /// <summary>The server refused the user.</summary>
    Refused,

    /// <summary>The server accepted the rewind user, but the user may not execute a function of pg_rewind.</summary>
    MissingPrivilege,

    /// <summary>No connection could be established, or the server accepts no connections at present.</summary>
    Unreachable,

    /// <summary>The attempt does not show whether PostgreSQL's own tools could log in when they need to.</summary>
    Inconclusive,
}

public sealed record ParameterSetting(string Name, string Value);

/// <summary>The space on the file system of a directory.</summary>
/// <param name="TotalBytes">The used and the available space, without the space that is reserved for root.</param>
public sealed record DiskUsage(string Path, bool HoldsWal, long FreeBytes, long TotalBytes);

/// <summary>A certificate file that a setting names.</summary>
/// <param name="Expiry">Null if the file is unreadable.</param>
/// <param name="Problem">Why the certificate in use, whose expiry is given, is not the one in the file.</param>
public sealed record CertificateFile(string Setting, string Path, DateTimeOffset? Expiry, string? Problem = null);

/// <summary>One item of the response to <c>POST /support-files</c>.</summary>
/// <param name="Content">The text with its secrets removed; null if the file could not be read.</param>
public sealed record SupportFile(string Name, string? Content, string? Error)
{
    /// <summary>The path in the REST API, without the leading slash.</summary>
    public const string Path = "support-files";
}
