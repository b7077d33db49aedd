using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Dcs.Records;
using HaAgent.Dcs.Settings;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using static HaAgent.Model.Settings.SettingTraits;
using static HaAgent.Model.Settings.SettingTypes;

namespace HaAgent.Dcs.ZooKeeper.Options;

/// <summary>One entry of a node's access control list.</summary>
/// <param name="Permissions">The bits of <c>ZooDefs.Perms</c>.</param>
internal sealed record NodeAcl(int Permissions, string Scheme, string Id)
{
    public static readonly NodeAcl Open = new(0b11111, "world", "anyone");
}

/// <summary>The settings of the section <c>zookeeper</c>. See docs/configure/zookeeper.md.</summary>
/// <param name="Keys">The paths, which include the chroot.</param>
/// <param name="Self">This member's name; empty for <c>haagentctl</c>.</param>
/// <param name="Tls">Null for plaintext connections.</param>
/// <param name="Credentials">The credential for each authentication scheme.</param>
internal sealed record ZooKeeperOptions(
    Uri[] Servers,
    DcsKeys Keys,
    NodeName Self,
    DcsTls? Tls,
    Dictionary<string, string> Credentials,
    NodeAcl[] Acls
)
{
    public const string SectionName = DcsSections.ZooKeeper;
    public const string ProductName = "ZooKeeper";
    private const int DefaultPort = 2181;

    public string Address => string.Join(", ", Servers.Select(server => server.Authority));

    /// <summary>Opens a connection; null to use a socket. The simulator sets it.</summary>
    public Func<Uri, Stream>? OpenStream { get; init; }

    /// <exception cref="ConfigurationException">A setting is malformed, or refers to an unusable file.</exception>
    public static ZooKeeperOptions Read(JsonObject section, string scope, string? @namespace, string memberName)
    {
        var values = new SettingValues(section, SectionName);
        var (servers, chroot) = ReadHosts(values);
        return new(
            servers,
            new DcsKeys($"{chroot}/{(string.IsNullOrEmpty(@namespace) ? "service" : @namespace)}", scope),
            new NodeName(memberName),
            ReadTls(values),
            ZooKeeperSchema.AuthData.Read(values) ?? [],
            ZooKeeperSchema.Acls.Read(values) is [_, ..] acls ? acls : [NodeAcl.Open]
        );
    }

    public static (Uri[] Servers, string Chroot) ReadHosts(SettingValues section)
    {
        var hosts = Array.ConvertAll(ZooKeeperSchema.Hosts.Read(section) ?? [], host => host.Split('/', 2));
        var chroots = hosts.SelectMany(parts => parts.Skip(1)).Distinct().ToList();
        if (hosts is [] || chroots.Count > 1)
        {
            throw ZooKeeperSchema.Hosts.CreateError(section, "must list the servers, with at most one chroot path.");
        }

        return (
            [.. hosts.Select(parts => DcsSchema.ToUrl("zk", parts[0], DefaultPort).Uri)],
            chroots.FirstOrDefault("")
        );
    }

    private static DcsTls? ReadTls(SettingValues section) =>
        ZooKeeperSchema.UseSsl.Read(section) switch
        {
            true => new DcsTls(
                section,
                ZooKeeperSchema.Verify.Read(section),
                (ZooKeeperSchema.KeyPassword.Path, ZooKeeperSchema.KeyPassword.Read(section))
            ),
            null when DcsSchema.FindTlsFile(section) is { } file => throw file.CreateError(
                "has no effect without TLS. Set use_ssl: true, or remove it."
            ),
            _ => null,
        };
}

/// <summary>Declares the section <c>zookeeper</c>.</summary>
internal static class ZooKeeperSchema
{
    /// <summary>All except <c>ADMIN</c>.</summary>
    private const int MemberPermissions = 0b01111;

    private static readonly SettingType<int[]> Permissions = ListOf(
        Choice(("read", 1), ("write", 2), ("create", 4), ("delete", 8), ("admin", 16), ("all", 31))
    );

    /// <summary>See <see href="docs/configure/zookeeper.md">ZooKeeper</see>.</summary>
    public static readonly SettingSection Section = new(ZooKeeperOptions.SectionName)
    {
        Traits = DcsSchema.Traits,
        FindWarnings = Warn,
    };

    /// <summary>The servers. The default port is 2181. The last entry may end with a chroot path.</summary>
    public static readonly Setting<string[]?> Hosts = Section.Optional(
        "hosts",
        ListOf(Scalar.Named("HOST or HOST:PORT").Where(IsHost))
    );

    /// <summary>Whether connections use TLS.</summary>
    /// <value><c>false</c></value>
    public static readonly Setting<bool?> UseSsl = Section
        .Optional("use_ssl", Flag.OrNull(), AtStartup)
        .Protects(new(SettingProtection.TlsNames));

    /// <summary>Whether the servers' certificates are verified. They always are if <c>cacert</c> is set.</summary>
    public static readonly Setting<bool> Verify = Section.Add("verify", Flag, true);

    /// <summary>The password of an encrypted <c>key</c>.</summary>
    public static readonly Setting<string?> KeyPassword = Section.Optional("key_password", Secret);

    /// <summary>The credential for each scheme, such as <c>digest: USER:PASSWORD</c>.</summary>
    public static readonly Setting<Dictionary<string, string>?> AuthData = Section.Optional(
        "auth_data",
        Mapping
            .Select(map => map.ToDictionary(entry => entry.Key, entry => TextualForm.Format(entry.Value)))
            .Where(
                map =>
                    map.All(entry =>
                        entry.Key is "sasl" or "digest" ? entry.Value.Contains(':') : entry.Key != "kerberos"
                    ),
                "needs USER:PASSWORD for digest and sasl. Kerberos is not supported"
            ),
        Hidden
    );

    /// <summary>The permissions of each principal on new nodes. The default scheme is <c>x509</c>.</summary>
    /// <value>all permissions for every client</value>
    public static readonly Setting<NodeAcl[]?> Acls = Section
        .Optional(
            "set_acls",
            Mapping
                .Where(
                    map => map.All(entry => Permissions.Parse(entry.Value ?? "") is int[] { Length: > 0 }),
                    "must give each principal a list of CREATE, READ, WRITE, DELETE, ADMIN or ALL"
                )
                .Select(map => map.Select(entry => ToAcl(entry.Key, (int[])Permissions.Parse(entry.Value!))).ToArray()),
            Hidden
        )
        .Protects();

    private static IEnumerable<string> Warn(SettingValues section)
    {
        var acls = Acls.ReadOrDefault(section) ?? [];
        var granted = acls.Aggregate(0, (bits, acl) => bits | acl.Permissions);
        if (acls.Length > 0 && (granted & MemberPermissions) != MemberPermissions)
        {
            yield return "zookeeper.set_acls: grant CREATE, READ, WRITE and DELETE, or use the ZooKeeper superuser.";
        }
    }

    private static bool IsHost(string text) =>
        !text.Contains("://", StringComparison.Ordinal) && DcsSchema.Address.Parse(text.Split('/')[0]) is string;

    private static NodeAcl ToAcl(string principal, int[] permissions)
    {
        // A distinguished name can contain a colon too.
        var bits = permissions.Aggregate((a, b) => a | b);
        return principal.Split(':', 2) is [var scheme, var id] && !scheme.Contains('=')
            ? new(bits, scheme, id)
            : new(bits, "x509", principal);
    }
}
