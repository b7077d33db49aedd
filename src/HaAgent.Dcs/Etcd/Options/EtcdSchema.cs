using HaAgent.Dcs.Settings;
using HaAgent.Model.Settings;
using static HaAgent.Model.Settings.SettingTraits;
using static HaAgent.Model.Settings.SettingTypes;

namespace HaAgent.Dcs.Etcd.Options;

/// <summary>Declares the sections <c>etcd3</c> and <c>etcd</c>.</summary>
internal static class EtcdSchema
{
    private const int DefaultPort = 2379;

    private static readonly SettingType<string[]> HostList = ListOf(DcsSchema.Address, skipsEmpty: true) with
    {
        Lint = LintListOrString,
    };

    /// <summary>
    /// The section must have an address. If it has several, the first of <c>proxy</c>, <c>url</c>, <c>hosts</c> with
    /// <c>hosts_file</c>, <c>host</c> and <c>srv</c> applies. A section named
    /// <see href="docs/configure/etcd.md#the-etcd-section-and-the-v2-api"><c>etcd</c></see> has the same keys, and its
    /// variables begin with <c>PATRONI_ETCD_</c>.
    /// </summary>
    public static readonly SettingSection Section = new("etcd3") { Traits = DcsSchema.Traits, FindWarnings = Warn };

    /// <summary>The etcd members. List all of them, although the agent also discovers missing ones.</summary>
    /// <value>one address is required</value>
    public static readonly Setting<string[]?> Hosts = Section.Optional("hosts", HostList);

    /// <summary>
    /// A file with one <c>host:port</c> on each line, which the agent
    /// <see href="docs/configure/etcd.md#connect-to-etcd">keeps current</see>. It adds to <c>hosts</c>.
    /// </summary>
    /// <value>one address is required</value>
    public static readonly Setting<string?> HostsFile = Section.Optional("hosts_file", FilePath);

    /// <summary>One etcd member.</summary>
    /// <value>one address is required</value>
    public static readonly Setting<string?> Host = Section.Optional("host", DcsSchema.Address);

    /// <summary>The default port for <c>hosts</c>, <c>hosts_file</c> and <c>host</c>.</summary>
    public static readonly Setting<int?> Port = Section.Add("port", PortNumber, DefaultPort);

    /// <summary>One etcd member.</summary>
    /// <value>one address is required</value>
    public static readonly Setting<Uri?> Url = Section.Optional("url", DcsSchema.Url(DefaultPort));

    /// <summary>A proxy in front of etcd. The agent connects to no other address.</summary>
    /// <value>one address is required</value>
    public static readonly Setting<Uri?> Proxy = Section.Optional("proxy", DcsSchema.Url(DefaultPort));

    /// <summary>The addresses are proxies, so the agent discovers no others.</summary>
    public static readonly Setting<bool> UseProxies = Section.Add("use_proxies", Flag, false, AtStartup);

    /// <summary>
    /// The domain whose <see href="docs/configure/etcd.md#discover-etcd-through-dns">SRV records</see> list the etcd
    /// members.
    /// </summary>
    /// <value>one address is required</value>
    public static readonly Setting<string?> Srv = Section
        .Optional(
            "srv",
            Text.Named("a domain, such as example.org").Where(name => Uri.CheckHostName(name) == UriHostNameType.Dns),
            AtStartup
        )
        .WithOlderKeys("discovery_srv", "srv_domain");

    /// <summary>A suffix for the service names in the SRV lookup.</summary>
    public static readonly Setting<string?> SrvSuffix = Section.Optional("srv_suffix", Text, AtStartup);

    /// <summary>Whether connections to <c>hosts</c>, <c>hosts_file</c> and <c>host</c> use TLS.</summary>
    /// <value><c>http</c></value>
    public static readonly Setting<string?> Protocol = Section
        .Optional("protocol", DcsSchema.Scheme, AtStartup)
        .WithSynonyms("scheme")
        .Protects(DcsSchema.SchemeProtection);

    /// <summary>The etcd user.</summary>
    public static readonly Setting<string?> Username = Section.Optional("username", Text);

    /// <summary>
    /// The password of that user. It can be <see href="docs/configure/etcd.md#change-the-etcd-user-or-password">changed
    /// without an outage</see>.
    /// </summary>
    public static readonly Setting<string?> Password = Section.Optional("password", Secret).WithPrerequisite(Username);

    /// <summary>Only Patroni uses it, for the JSON gateway of etcd.</summary>
    /// <value>ignored</value>
    public static readonly Setting VersionPrefix = Section.Optional("version_prefix", Text, NoVariable);

    private static IEnumerable<string> Warn(SettingValues section) =>
        DcsSchema.WarnAboutUnusedTls(section, Url.ReadOrDefault(section)?.Scheme ?? Protocol.ReadOrDefault(section));
}
