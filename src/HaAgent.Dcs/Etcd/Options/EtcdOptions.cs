using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Dcs.Records;
using HaAgent.Dcs.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Etcd.Options;

/// <summary>
/// The settings that an agent or <c>haagentctl</c> uses to access the keys of one cluster in etcd. See docs/etcd.md.
/// </summary>
public sealed class EtcdOptions
{
    /// <summary>The URI scheme of the placeholder endpoint for SRV discovery.</summary>
    internal const string SrvScheme = "srv";

    /// <summary>
    /// The configured endpoints, in the configured order. With SRV discovery, this is a single placeholder such as
    /// <c>srv://example.org</c>.
    /// </summary>
    public required ImmutableArray<Uri> Endpoints { get; init; }

    /// <summary>
    /// The suffix of the SRV service name, such as <c>prod</c> in <c>_etcd-client-prod</c>; null for none.
    /// </summary>
    internal string? SrvSuffix { get; init; }

    /// <summary>The name servers for SRV lookups; null to use those in <c>/etc/resolv.conf</c>.</summary>
    internal ImmutableArray<System.Net.IPEndPoint>? NameServers { get; init; }

    /// <summary>Whether to use the client URLs in etcd's member list. False if etcd is behind a proxy.</summary>
    public bool DiscoverMembers { get; init; } = true;

    /// <summary>The name of the configuration section, for error messages.</summary>
    public string SectionName { get; init; } = "etcd3";

    public required DcsKeys Keys { get; init; }
    public required NodeName Self { get; init; }

    /// <summary>The credentials; null if none are configured.</summary>
    internal EtcdUser? User { get; init; }

    /// <summary>The TLS settings; null for plaintext connections.</summary>
    internal DcsTls? Tls { get; init; }

    /// <summary>
    /// Whether the configuration specifies <c>https</c> or a certificate. If so, discovered plaintext endpoints are
    /// ignored.
    /// </summary>
    internal bool RequiresTls { get; init; }

    /// <summary>
    /// Returns whether an advertised client URL may be used. If TLS is required, only HTTPS URLs are allowed.
    /// </summary>
    internal bool IsUrlAllowed(Uri url) => !RequiresTls || url.Scheme == Uri.UriSchemeHttps;

    /// <summary>Reads the <c>etcd3</c> (or <c>etcd</c>) section.</summary>
    /// <param name="section">The content of the section.</param>
    /// <param name="scope">The cluster name.</param>
    /// <param name="namespace">The key prefix; null or empty means <c>service</c>.</param>
    /// <param name="memberName">This member's name; empty for <c>haagentctl</c>.</param>
    /// <param name="sectionName">The name of the section, for error messages.</param>
    /// <exception cref="HaAgent.Model.Settings.ConfigurationException">
    /// A setting is missing or malformed, or refers to an unusable file.
    /// </exception>
    public static EtcdOptions Read(
        JsonObject section,
        string scope,
        string? @namespace,
        string memberName,
        string sectionName = "etcd3"
    ) =>
        new EtcdOptionsReader(section, sectionName).Read(
            new DcsKeys(string.IsNullOrEmpty(@namespace) ? "service" : @namespace, scope),
            new NodeName(memberName)
        );
}
