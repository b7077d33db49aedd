using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Postgres.FileSystem;

namespace HaAgent.Postgres.Settings;

/// <summary>
/// The validated, immutable settings for the local server. Most come from the <c>postgresql</c> and <c>bootstrap</c>
/// sections of the local configuration.
/// </summary>
public sealed class PostgresOptions
{
    private static readonly string[] ReservedInitDbOptions = ["pgdata", "nosync", "pwfile", "sync-only", "version"];

    private PostgresOptions(JsonObject section) => Section = section;

    public required string Scope { get; init; }

    /// <summary>
    /// The member name. A replica uses it as its <c>application_name</c>, and the name of the replica's slot is derived
    /// from it.
    /// </summary>
    public required string Name { get; init; }

    /// <summary><c>listen_addresses</c>: hosts separated by commas.</summary>
    public required string ListenAddresses { get; init; }

    public required int Port { get; init; }

    /// <summary>The address that is published for other members and clients. An IPv6 host has no brackets.</summary>
    public required (string Host, int Port) ConnectAddress { get; init; }

    public (string Host, int Port)? ProxyAddress { get; init; }

    /// <summary>An absolute path without a trailing slash.</summary>
    public required string DataDirectory { get; init; }

    public required string ConfigDirectory { get; init; }

    public required string PassFile { get; init; }

    public required UserCredentials Superuser { get; init; }

    public required UserCredentials Replication { get; init; }

    /// <summary>The user for <c>pg_rewind</c>. Defaults to the superuser.</summary>
    public required UserCredentials Rewind { get; init; }

    /// <summary>Whether the configuration has a <c>bootstrap</c> section, so the node may create a cluster.</summary>
    internal bool HasBootstrapSection { get; init; }

    /// <summary>The arguments of initdb, without the data directory and the user name.</summary>
    public ImmutableArray<string> InitDbArguments { get; init; } = [];

    /// <summary>The custom method that creates a new cluster, or null to use initdb.</summary>
    public BootstrapMethod? BootstrapMethod { get; init; }

    /// <summary>The <c>post_bootstrap</c> command and its arguments. Empty if there is none.</summary>
    public ImmutableArray<string> PostBootstrap { get; init; } = [];

    /// <summary>
    /// Lines to append to the <c>pg_hba.conf</c> created by initdb. Ignored if <c>postgresql.pg_hba</c> is set.
    /// </summary>
    public ImmutableArray<string> BootstrapHba { get; init; } = [];

    /// <summary>
    /// The directory for files that must survive an agent restart but need not survive a reboot. If null, those files
    /// are kept next to the data directory.
    /// </summary>
    public string? RunDirectory { get; init; }

    /// <summary>The file that receives the postmaster's output. The agent copies it to standard error.</summary>
    public string PostmasterLog =>
        RunDirectory is { } run && !IsParentDirectoryWritable
            ? Path.Combine(run, "haagent-postmaster.log")
            : DataDirectory + ".haagent-postmaster.log";

    /// <summary>The location and limits for saving WAL before a rewind discards it.</summary>
    internal DivergedWalOptions DivergedWal { get; init; } = DivergedWalOptions.Default;

    /// <summary>The <c>postgresql</c> section as written.</summary>
    internal JsonObject Section { get; }

    /// <summary>
    /// Whether files can be created next to the data directory. False if, for example, the data directory is a mount
    /// point in a directory owned by root. A missing parent counts as writable if it can be created.
    /// </summary>
    internal bool IsParentDirectoryWritable =>
        UnixFileSystem.IsDirectoryWritable(
            UnixFileSystem.FindNearestExistingDirectory(Path.GetDirectoryName(DataDirectory)!)
        );

    /// <summary>Reads and validates the options.</summary>
    /// <param name="localConfiguration">The complete local configuration, from the file and the environment.</param>
    /// <exception cref="ConfigurationException">A setting is missing, malformed or not supported.</exception>
    public static PostgresOptions Read(
        JsonObject localConfiguration,
        string scope,
        string name,
        string? runDirectory = null
    )
    {
        ArgumentNullException.ThrowIfNull(localConfiguration);
        if (localConfiguration["postgresql"] is not JsonObject section)
        {
            throw new ConfigurationException(
                "postgresql",
                value: null,
                "is missing. Describe the local PostgreSQL server there."
            );
        }

        var (addresses, port) = ReadListen(section);
        var firstHost = addresses.Split(',')[0];
        var authentication = section["authentication"] as JsonObject;
        var superuser = UserCredentials.Read(authentication?["superuser"], "postgresql.authentication.superuser");
        var dataDirectory = ReadPath(section, "data_dir")
            ?? throw new ConfigurationException(
                "postgresql.data_dir",
                value: null,
                "is missing. Give the directory of the database cluster."
            );
        var bootstrap = localConfiguration["bootstrap"] as JsonObject;
        // Validate the replica creation methods now, so that an error in the local configuration is fatal.
        _ = ReplicaMethod.Read(section, error => throw error);
        return new PostgresOptions(section)
        {
            Scope = scope,
            Name = name,
            ListenAddresses = addresses,
            Port = port,
            ConnectAddress = ReadAddress(section, "connect_address", port) ?? (firstHost, port),
            ProxyAddress = ReadAddress(section, "proxy_address", port),
            DataDirectory = dataDirectory,
            ConfigDirectory = ReadPath(section, "config_dir") ?? dataDirectory,
            PassFile = ReadPath(section, "pgpass") ?? GetDefaultPassFile(),
            Superuser = superuser,
            Replication = UserCredentials.Read(authentication?["replication"], "postgresql.authentication.replication"),
            Rewind = authentication?["rewind"] is JsonObject { Count: > 0 } rewind
                ? UserCredentials.Read(rewind, "postgresql.authentication.rewind")
                : superuser,
            HasBootstrapSection = bootstrap is not null,
            InitDbArguments = [.. ReadInitDb(bootstrap)],
            BootstrapMethod = BootstrapMethod.Read(bootstrap),
            PostBootstrap = [.. ReadCommand(bootstrap, "post_bootstrap") ?? ReadCommand(bootstrap, "post_init") ?? []],
            BootstrapHba = [.. ConfigLines.Read(bootstrap?["pg_hba"]) ?? []],
            RunDirectory = runDirectory,
            DivergedWal = DivergedWalOptions.Read(localConfiguration, dataDirectory),
        };
    }

    /// <summary>Returns a copy with the reloadable settings and credentials of <paramref name="reloaded"/>.</summary>
    /// <remarks>
    /// The scope, member name, addresses and paths keep their values, because the running server, the member key and
    /// the lock on the data directory depend on them. The bootstrap settings keep their values too.
    /// </remarks>
    internal PostgresOptions WithReloaded(PostgresOptions reloaded) =>
        new(reloaded.Section)
        {
            Scope = Scope,
            Name = Name,
            ListenAddresses = ListenAddresses,
            Port = Port,
            ConnectAddress = ConnectAddress,
            ProxyAddress = ProxyAddress,
            DataDirectory = DataDirectory,
            ConfigDirectory = ConfigDirectory,
            PassFile = PassFile,
            Superuser = reloaded.Superuser,
            Replication = reloaded.Replication,
            Rewind = reloaded.Rewind,
            InitDbArguments = InitDbArguments,
            BootstrapMethod = BootstrapMethod,
            PostBootstrap = PostBootstrap,
            BootstrapHba = BootstrapHba,
            HasBootstrapSection = HasBootstrapSection,
            RunDirectory = RunDirectory,
            DivergedWal = reloaded.DivergedWal,
        };

    private static (string Addresses, int Port) ReadListen(JsonObject section)
    {
        const string Setting = "postgresql.listen";
        const int DefaultPort = 5432;
        var text = ValueParsers.GetText(section["listen"]);
        if (string.IsNullOrWhiteSpace(text))
        {
            throw new ConfigurationException(
                Setting,
                value: null,
                "is missing. Give host:port, for example 10.0.0.1:5432 or *:5432."
            );
        }

        // Several hosts share one port, which follows the last of them.
        var comma = text.LastIndexOf(',');
        var last = ValueParsers.ParseHostAndPort(text[(comma + 1)..], DefaultPort);
        if (last is not ({ Length: > 0 } host, > 0 and var port))
        {
            throw new ConfigurationException(Setting, text, "is not host:port with a port from 1 to 65535.");
        }

        var hosts = (comma < 0 ? [] : text[..comma].Split(',', StringSplitOptions.TrimEntries)).Append(host).ToArray();
        if (hosts.Any(entry => entry.Length == 0 || entry.Any(c => char.IsWhiteSpace(c) || char.IsControl(c))))
        {
            throw new ConfigurationException(Setting, text, "contains an empty host name or one with white space.");
        }

        if (hosts.Length > 1 && hosts.Contains("*"))
        {
            // The words "expecting '*' alone" are Patroni's.
            throw new ConfigurationException(Setting, text, "expecting '*' alone: it stands for all addresses.");
        }

        return (string.Join(',', hosts.Select(entry => entry.Trim('[', ']'))), port);
    }

    private static (string Host, int Port)? ReadAddress(JsonObject section, string key, int defaultPort)
    {
        var text = ValueParsers.GetText(section[key]);
        if (string.IsNullOrWhiteSpace(text))
        {
            return null;
        }

        return ValueParsers.ParseHostAndPort(text, defaultPort) is ({ Length: > 0 }, > 0) address
            ? address
            : throw new ConfigurationException($"postgresql.{key}", text, "is not host:port.");
    }

    private static string? ReadPath(JsonObject section, string key)
    {
        var text = ValueParsers.GetText(section[key]);
        if (string.IsNullOrEmpty(text))
        {
            return null;
        }

        if (text.Any(char.IsControl))
        {
            throw new ConfigurationException(
                $"postgresql.{key}",
                text,
                "contains a line break or another control character, which PostgreSQL's files cannot represent."
            );
        }

        if (text.StartsWith("~/", StringComparison.Ordinal))
        {
            text = Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), text[2..]);
        }

        return Path.TrimEndingDirectorySeparator(Path.GetFullPath(text));
    }

    private static string GetDefaultPassFile() =>
        Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), "pgpass");

    private static List<string> ReadInitDb(JsonObject? bootstrap) =>
        OptionList.Read(
            bootstrap?["initdb"],
            (name, _) => ReservedInitDbOptions.Contains(name) ? "is set by the agent itself; remove it." : null,
            (option, reason) => throw new ConfigurationException("bootstrap.initdb", option, reason)
        );

    private static List<string>? ReadCommand(JsonObject? bootstrap, string key)
    {
        var text = ValueParsers.GetText(bootstrap?[key]);
        if (string.IsNullOrWhiteSpace(text))
        {
            return null;
        }

        try
        {
            return ShellArguments.Split(text);
        }
        catch (FormatException e)
        {
            throw new ConfigurationException(
                $"bootstrap.{key}",
                "(a command)",
                $"cannot be split into arguments: {e.Message}."
            );
        }
    }
}
