using HaAgent.Model.Findings;

namespace HaAgent.Model.Diagnosis;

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
/// <param name="RoleParameters">The parameters whose values depend on the member's role or size.</param>
/// <param name="HbaDigest">
/// A digest of the rules for remote clients in <c>pg_hba.conf</c>; null if the agent manages that file.
/// </param>
public sealed record ComparedParameters(ParameterSetting[] Values, string[] RoleParameters, string? HbaDigest = null);

public sealed record ParameterSetting(string Name, string Value);

/// <summary>One item of the response to <c>POST /support-files</c>.</summary>
/// <param name="Content">The text with its secrets removed; null if the file could not be read.</param>
public sealed record SupportFile(string Name, string? Content, string? Error)
{
    /// <summary>The path in the REST API, without the leading slash.</summary>
    public const string Path = "support-files";
}
