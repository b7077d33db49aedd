using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster;

/// <summary>The name of this node, and its addresses at the start of the agent.</summary>
/// <param name="ConnUrl">The PostgreSQL URL, <c>postgres://host:port/database</c>.</param>
/// <param name="ApiUrl">The REST API URL, <c>http://host:port/patroni</c>.</param>
public sealed record NodeIdentity(NodeName Name, string Scope, string ConnUrl, string ApiUrl)
{
    /// <inheritdoc cref="Member.Site"/>
    public string? Site { get; init; }

    /// <inheritdoc cref="Member.WalKey"/>
    public string? WalKey { get; init; }
}
