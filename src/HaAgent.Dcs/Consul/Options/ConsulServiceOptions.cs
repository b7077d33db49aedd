using System.Collections.Immutable;

namespace HaAgent.Dcs.Consul.Options;

/// <summary>The settings of the service that a member registers with its Consul agent.</summary>
/// <param name="Tags">The operator's tags, sorted and without duplicates. They include no role tag.</param>
/// <param name="CheckInterval">The interval of the HTTP check in Consul's syntax, such as <c>5s</c>.</param>
/// <param name="CheckTlsServerName">
/// The name that the Consul agent expects in the certificate of the REST API; null for the host of its URL.
/// </param>
public sealed record ConsulServiceOptions(ImmutableArray<string> Tags, string CheckInterval, string? CheckTlsServerName)
{
    /// <summary>The tags that state the role of a member. <c>master</c> is the former name of the first.</summary>
    public static readonly ImmutableArray<string> RoleTags = ["primary", "master", "replica", "standby-leader"];
}
