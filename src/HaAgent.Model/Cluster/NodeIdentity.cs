using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster;

/// <summary>The name and addresses that this node publishes.</summary>
/// <param name="ConnUrl">The PostgreSQL URL, <c>postgres://host:port/database</c>.</param>
/// <param name="ApiUrl">The REST API URL, <c>http://host:port/patroni</c>.</param>
public sealed record NodeIdentity(NodeName Name, string Scope, string ConnUrl, string ApiUrl, string? ProxyUrl)
{
    /// <inheritdoc cref="Member.Site"/>
    public string? Site { get; init; }

    /// <inheritdoc cref="Member.WalKey"/>
    public string? WalKey { get; init; }
}
