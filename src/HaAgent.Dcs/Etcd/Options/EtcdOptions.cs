using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Dcs.Records;
using HaAgent.Dcs.Settings;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Etcd.Options;

/// <summary>
/// The settings that an agent or <c>haagentctl</c> uses to access the keys of one cluster in etcd. See
/// docs/configure/etcd.md.
/// </summary>
public sealed record EtcdOptions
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

    /// <summary>The file from which <see cref="Endpoints"/> were read; null if there is none.</summary>
    internal EtcdHostsFile? HostsFile { get; init; }

    /// <summary>Whether this process is the agent, which alone writes <see cref="HostsFile"/>.</summary>
    internal bool IsAgent { get; init; }

    /// <summary>The etcd that this node has used before the agent started; the default value if none.</summary>
    internal DcsMark RecordedMark { get; init; }

    /// <summary>The cluster ID of the etcd that this node has used before the recorded one; 0 if none.</summary>
    internal ulong PreviousClusterId { get; init; }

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
    )
    {
        var values = new SettingValues(section, sectionName);
        var (source, endpoints) = ReadEndpoints(values);
        DcsSchema.RejectUnusedTls(values, EtcdSchema.Protocol, endpoints[0]);

        // With SRV discovery, the DNS records determine later whether TLS is used, so always create the TLS options.
        var mayUseTls = endpoints[0].Scheme is "https" or SrvScheme;
        return new EtcdOptions
        {
            Endpoints = [.. endpoints.Select(url => new UriBuilder(url.Scheme, url.Host, url.Port).Uri)],
            DiscoverMembers = !EtcdSchema.UseProxies.Read(values) && source != EtcdSchema.Proxy,
            HostsFile = source == EtcdSchema.HostsFile ? FindHostsFile(values) : null,
            SrvSuffix = EtcdSchema.SrvSuffix.Read(values),
            SectionName = sectionName,
            RequiresTls =
                endpoints[0].Scheme == Uri.UriSchemeHttps
                || EtcdSchema.Protocol.Read(values) == Uri.UriSchemeHttps
                || (mayUseTls && DcsSchema.FindTlsFile(values) is not null),
            Keys = new DcsKeys(string.IsNullOrEmpty(@namespace) ? "service" : @namespace, scope),
            Self = new NodeName(memberName),
            User = ReadUser(values, endpoints[0]),
            Tls = mayUseTls ? new DcsTls(values) : null,
        };
    }

    /// <summary>Returns the endpoints and the setting that gives them. The order of precedence is Patroni's.</summary>
    internal static (Setting Source, Uri[] Urls) ReadEndpoints(SettingValues section)
    {
        foreach (var setting in new[] { EtcdSchema.Proxy, EtcdSchema.Url })
        {
            if (setting.Read(section) is { } url)
            {
                return (setting, [url]);
            }
        }

        if (FindHostsFile(section) is { } file)
        {
            return (EtcdSchema.HostsFile, file.ReadEndpoints());
        }

        if (EtcdSchema.Hosts.Read(section) is { } hosts)
        {
            return hosts.Length > 0
                ? (EtcdSchema.Hosts, [.. hosts.Select(ToUrl)])
                : throw EtcdSchema.Hosts.CreateError(section, "is empty. Specify at least one host:port.");
        }

        if (EtcdSchema.Host.Read(section) is { } host)
        {
            return (EtcdSchema.Host, [ToUrl(host)]);
        }

        return EtcdSchema.Srv.Read(section) is { } domain
            ? (EtcdSchema.Srv, [new UriBuilder(SrvScheme, domain.TrimEnd('.')).Uri])
            : throw new ConfigurationException(
                section.Path,
                value: null,
                "contains no address. Set one of hosts, host, url, proxy or srv."
            );

        Uri ToUrl(string address) =>
            DcsSchema.ToUrl(EtcdSchema.Protocol.Read(section), address, EtcdSchema.Port.Read(section)!.Value).Uri;
    }

    private static EtcdHostsFile? FindHostsFile(SettingValues section)
    {
        if (DcsSchema.ReadFile(EtcdSchema.HostsFile, section) is not { } file)
        {
            return null;
        }

        var scheme = EtcdSchema.Protocol.Read(section);
        var port = EtcdSchema.Port.Read(section)!.Value;
        var hosts = EtcdSchema.Hosts.Read(section) ?? [];
        return new(file, scheme, port, [.. hosts.Select(host => DcsSchema.ToUrl(scheme, host, port).Uri)]);
    }

    private static EtcdUser? ReadUser(SettingValues section, Uri url)
    {
        var inUrl = url.UserInfo is "" or [':', ..] ? [] : url.UserInfo.Split(':', 2).Select(Uri.UnescapeDataString);
        if ((EtcdSchema.Username.Read(section) ?? inUrl.FirstOrDefault()) is not { } name)
        {
            return null;
        }

        return (EtcdSchema.Password.Read(section) ?? inUrl.ElementAtOrDefault(1)) is { } password
            ? new EtcdUser(name, password)
            : throw EtcdSchema.Password.CreateError(section, "is required when username is set.");
    }
}
