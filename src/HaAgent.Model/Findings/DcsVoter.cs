using System.Text.Json.Serialization;
using HaAgent.Model.Values;

namespace HaAgent.Model.Findings;

/// <summary>A voting server of the DCS, as one member sees it.</summary>
/// <param name="IsHealthy">Whether the server takes part in the quorum; null if that is unknown.</param>
/// <param name="Members">The members that run on the server's host; null if that is unknown.</param>
public sealed record DcsVoter(string Address, bool? IsHealthy, string[]? Members)
{
    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(1);

    /// <summary>When the member asked the server, on the member's own clock.</summary>
    [JsonIgnore]
    public Instant CheckedAt { get; init; }

    /// <summary>Returns a copy whose health is unknown if the check is too old to describe the present.</summary>
    public DcsVoter AsOf(Instant now) => now - CheckedAt > MaxAge ? this with { IsHealthy = null } : this;
}
