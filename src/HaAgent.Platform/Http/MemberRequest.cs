using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Platform.Http;

/// <summary>A request to the REST API of a member.</summary>
/// <param name="Path">The path and query without the leading slash; null for those of the member's URL.</param>
/// <param name="Timeout">The timeout for the whole request.</param>
/// <param name="Json">The body; null for none.</param>
public sealed record MemberRequest(HttpMethod Method, string? Path, TimeSpan Timeout, string? Json = null)
{
    /// <summary>A binary body, instead of <see cref="Json"/>.</summary>
    public byte[]? Bytes { get; init; }

    /// <summary>The operator and the reason, for the event journal.</summary>
    public RequestOrigin? Origin { get; init; }

    /// <summary>A header that authenticates the request instead of the password.</summary>
    public (string Name, string? Value)? Credential { get; init; }

    /// <summary>Whether the member's key is checked although the request carries no credentials.</summary>
    public bool ChecksKey { get; init; }

    /// <summary>The member's <see cref="Member.TlsKey"/>.</summary>
    internal string? PinnedKey { get; init; }

    /// <summary>Whether no client may retry the request, so that a member that is down delays no report.</summary>
    public bool FailsFast { get; init; }
}
