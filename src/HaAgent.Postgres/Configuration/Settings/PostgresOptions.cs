using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Platform.FileSystem;

namespace HaAgent.Postgres.Configuration.Settings;

/// <summary>
/// The validated, immutable settings for the local server. Most come from the <c>postgresql</c> and <c>bootstrap</c>
/// sections of the local configuration.
/// </summary>
public sealed record PostgresOptions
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

    /// <summary>Why the configured passwords do not allow the creation of a cluster, or null.</summary>
    internal string? PasswordObstacle { get; init; }

    /// <summary>The arguments of initdb, without the data directory and the user name.</summary>
    public ImmutableArray<string> InitDbArguments { get; init; } = [];

    /// <summary>The custom method that creates a new cluster, or null to use initdb.</summary>
    public BootstrapMethod? BootstrapMethod { get; init; }

    /// <inheritdoc cref="BootstrapSchema.ReplacesSource"/>
    public bool ReplacesSource { get; init; }

    /// <summary>The <c>post_bootstrap</c> command and its arguments. Empty if there is none.</summary>
    public ImmutableArray<string> PostBootstrap { get; init; } = [];

    /// <summary>
    /// Lines for the <c>pg_hba.conf</c> of a new cluster. Ignored if <c>postgresql.pg_hba</c> is set.
    /// </summary>
    public ImmutableArray<string> BootstrapHba { get; init; } = [];

    /// <summary>
    /// The directory for files that must survive an agent restart but need not survive a reboot. If null, those files
    /// are kept next to the data directory.
    /// </summary>
    public string? RunDirectory { get; init; }

    /// <summary>The value of <see cref="ScriptSchema.StallTimeout"/>.</summary>
    public required TimeSpan StallTimeout { get; init; }

    /// <summary>The value of <see cref="UpgradeSchema.BinDirectory"/>, or null.</summary>
    public string? UpgradeBinDirectory { get; init; }

    /// <summary>The file that receives the postmaster's output. The agent copies it to standard error.</summary>
    public string PostmasterLog =>
        RunDirectory is { } run && !IsParentDirectoryWritable
            ? Path.Combine(run, "haagent-postmaster.log")
            : DataDirectory + ".haagent-postmaster.log";

    /// <summary>The location and limits for saving WAL before a rewind discards it.</summary>
    internal DivergedWalOptions DivergedWal { get; init; } = DivergedWalOptions.Default;

    /// <summary>The size of this member; null unless it derives parameters from that.</summary>
    public Tuning? Tuning { get; init; }

    /// <summary>The <c>postgresql</c> section as written.</summary>
    internal JsonObject Section { get; private init; }

    /// <summary>
    /// Whether files can be created next to the data directory. False if, for example, the data directory is a mount
    /// point in a directory owned by root. A missing parent counts as writable if it can be created.
    /// </summary>
    internal bool IsParentDirectoryWritable =>
        UnixFileSystem.IsDirectoryWritable(
            UnixFileSystem.FindNearestExistingDirectory(Path.GetDirectoryName(DataDirectory)!)
        );

    /// <summary>Reads and validates the options.</summary>
    /// <param name="root">The complete local configuration, from the file and the environment.</param>
    /// <exception cref="ConfigurationException">A setting is missing, malformed or not supported.</exception>
    public static PostgresOptions Read(JsonObject root, string scope, string name, string? runDirectory = null)
    {
        var (hosts, port) = PostgresSchema.Listen.Read(root);
        var dataDirectory = PostgresSchema.DataDirectory.Read(root);
        var section = root[PostgresSchema.Section.Path]!.AsObject();
        var bootstrap = root[BootstrapSchema.Section.Path] as JsonObject;
        var superuser = ReadUser(UserSchema.Superuser);
        var hasRewindUser = UserSchema.Rewind.Settings.Any(setting =>
            UserSchema.Rewind.In(root).Keys.Contains(setting.Key)
        );

        // Validate the replica creation methods now, so that an error in the local configuration is fatal.
        _ = ReplicaMethod.Read(section, error => throw error);
        var initDbArguments = ReadInitDb(root);
        return new PostgresOptions(section)
        {
            Scope = scope,
            Name = name,
            ListenAddresses = string.Join(',', hosts),
            Port = port,
            ConnectAddress = ValueParsers.ParseHostAndPort(PostgresSchema.ConnectAddress.Read(root), port)
                ?? (hosts[0], port),
            ProxyAddress = ValueParsers.ParseHostAndPort(PostgresSchema.ProxyAddress.Read(root), port),
            DataDirectory = dataDirectory,
            ConfigDirectory = PostgresSchema.ConfigDirectory.Read(root) ?? dataDirectory,
            PassFile = PostgresSchema.PassFile.Read(root),
            Superuser = superuser,
            Replication = ReadUser(UserSchema.Replication),
            Rewind = hasRewindUser ? ReadUser(UserSchema.Rewind) : superuser,
            HasBootstrapSection = bootstrap is not null,
            PasswordObstacle = ExamplePasswords.FindObstacle(root),
            InitDbArguments = [.. initDbArguments],
            BootstrapMethod = BootstrapMethod.Read(bootstrap),
            ReplacesSource = BootstrapSchema.ReplacesSource.Read(root),
            PostBootstrap = [.. BootstrapSchema.PostBootstrap.Read(root) ?? []],
            BootstrapHba = [.. BootstrapSchema.Hba.Read(root) ?? []],
            RunDirectory = runDirectory,
            UpgradeBinDirectory = UpgradeSchema.BinDirectory.Read(root),
            StallTimeout = ScriptSchema.StallTimeout.Read(root),
            DivergedWal = DivergedWalOptions.Read(root, dataDirectory),
            Tuning = Tuning.Read(root, dataDirectory, initDbArguments),
        };

        UserCredentials ReadUser(SettingSection user) => UserCredentials.Read(user.In(root).Content, user.Path);
    }

    /// <summary>Returns a copy with the reloadable settings and credentials of <paramref name="reloaded"/>.</summary>
    /// <remarks>
    /// The scope, member name and paths keep their values, because the running server, the member key and the lock on
    /// the data directory depend on them. The bootstrap settings keep their values too.
    /// </remarks>
    internal PostgresOptions WithReloaded(PostgresOptions reloaded) =>
        this with
        {
            Section = reloaded.Section,
            ListenAddresses = reloaded.ListenAddresses,
            Port = reloaded.Port,
            ConnectAddress = reloaded.ConnectAddress,
            ProxyAddress = reloaded.ProxyAddress,
            Superuser = reloaded.Superuser,
            Replication = reloaded.Replication,
            Rewind = reloaded.Rewind,
            PasswordObstacle = reloaded.PasswordObstacle,
            DivergedWal = reloaded.DivergedWal,
            Tuning = reloaded.Tuning,
            UpgradeBinDirectory = reloaded.UpgradeBinDirectory,
            StallTimeout = reloaded.StallTimeout,
        };

    private static List<string> ReadInitDb(JsonObject root) =>
        OptionList.Read(
            BootstrapSchema.InitDb.Read(root),
            (name, _) => ReservedInitDbOptions.Contains(name) ? "is set by the agent itself; remove it." : null,
            (option, reason) => throw new ConfigurationException(BootstrapSchema.InitDb.Path, option, reason)
        );
}
