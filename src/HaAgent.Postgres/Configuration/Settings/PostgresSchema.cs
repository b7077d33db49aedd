using System.Collections.Immutable;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using static HaAgent.Model.Settings.SettingTraits;
using static HaAgent.Model.Settings.SettingTypes;

namespace HaAgent.Postgres.Configuration.Settings;

/// <summary>Declares the settings of the section <c>postgresql</c> that can only be local.</summary>
public static class PostgresSchema
{
    public const int DefaultPort = 5432;

    private static readonly SettingType<string> FullPath = FilePath
        .Where(text => !string.IsNullOrWhiteSpace(text))
        .Where(
            text => !text.Any(char.IsControl),
            "contains a line break or another control character, which PostgreSQL's files cannot represent"
        )
        .Select(ToFullPath);

    private static readonly SettingType<string> Address = PublishedAddress(DefaultPort)
        .Named("HOST:PORT (with a port from 1 to 65535)")
        .Where(text => ValueParsers.ParseHostAndPort(text, DefaultPort)?.Port > 0);

    // The words "expecting '*' alone" are Patroni's.
    private static readonly SettingType<(string[] Hosts, int Port)> ListenAddresses = Text.Named(
            "HOST:PORT or HOST,HOST:PORT (with a port from 1 to 65535)"
        )
        .Select(SplitListen)
        .Where(listen => listen.Port > 0)
        .Where(listen => listen.Hosts.All(IsHost), "contains an empty host name or one with white space")
        .Where(
            listen => listen.Hosts is [_] || !listen.Hosts.Contains("*"),
            "expecting '*' alone: it stands for all addresses"
        );

    /// <summary>
    /// The section also takes the <see href="docs/reference/settings.md#local-or-dynamic-configuration">settings that
    /// can be local or dynamic</see>.
    /// </summary>
    public static readonly SettingSection Section = new("postgresql") { VariablePrefix = "POSTGRESQL_" };

    /// <summary>
    /// Sets <c>listen_addresses</c> and <c>port</c>. The agent connects to its server through this address. A change
    /// needs a reload, and then a restart of PostgreSQL.
    /// </summary>
    public static readonly Setting<(string[] Hosts, int Port)> Listen = Section.Required(
        "listen",
        ListenAddresses,
        "Specify the addresses and the port of PostgreSQL, e.g. 0.0.0.0:5432."
    );

    /// <summary>
    /// The address at which other members and clients reach the server. <c>--validate-config</c> requires it.
    /// </summary>
    /// <value>the first host of <c>listen</c></value>
    public static readonly Setting<string?> ConnectAddress = Section.Optional(
        "connect_address",
        Address,
        RequiredByValidation
    );

    /// <summary>The address of a connection pooler, which is published as <c>proxy_url</c>.</summary>
    public static readonly Setting<string?> ProxyAddress = Section.Optional("proxy_address", Address);

    /// <summary>The data directory. If it is empty or missing, the agent creates a replica or a new cluster.</summary>
    public static readonly Setting<string> DataDirectory = Section.Required(
        "data_dir",
        FullPath,
        "Specify the path of PostgreSQL's data directory.",
        AtStartup
    );

    /// <summary>
    /// The directory of <c>postgresql.conf</c>, as in the
    /// <see href="docs/start/manual-setup.md#adopt-a-debian-server">Debian layout</see>.
    /// </summary>
    /// <value>as <c>data_dir</c></value>
    public static readonly Setting<string?> ConfigDirectory = Section.Optional("config_dir", FullPath, AtStartup);

    /// <summary>The password file that the agent writes.</summary>
    public static readonly Setting<string> PassFile = Section.Add("pgpass", FullPath, "~/pgpass", AtStartup);

    /// <summary>The older place of <c>name</c>.</summary>
    public static readonly Setting MemberName = Section.Optional("name", Scalar, NoVariable | AtStartup);

    /// <summary>All sections that <see cref="PostgresOptions"/> is read from.</summary>
    public static readonly SettingSection[] Sections =
    [
        Section,
        UserSchema.Superuser,
        UserSchema.Replication,
        UserSchema.Rewind,
        BootstrapSchema.Section,
        DivergedWalSchema.Section,
        TuningSchema.Section,
    ];

    /// <summary>
    /// Several hosts share one port, which follows the last of them. The port is 0 if it is malformed.
    /// </summary>
    private static (string[] Hosts, int Port) SplitListen(string text)
    {
        var items = text.Split(',', StringSplitOptions.TrimEntries);
        var (last, port) = ValueParsers.ParseHostAndPort(items[^1], DefaultPort) ?? ("", 0);
        return ([.. items[..^1].Select(host => host.Trim('[', ']')), last], port);
    }

    private static bool IsHost(string host) => host != "" && !host.Any(c => char.IsWhiteSpace(c) || char.IsControl(c));

    private static string ToFullPath(string text)
    {
        var path = text is ['~', '/', .. var rest]
            ? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), rest)
            : text;
        return Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
    }
}
