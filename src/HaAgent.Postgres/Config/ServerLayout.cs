namespace HaAgent.Postgres.Config;

/// <summary>
/// Checks that the configuration files would start the server in <c>postgresql.data_dir</c>. Changes nothing.
/// </summary>
/// <remarks>
/// PostgreSQL uses the <c>data_directory</c> of its configuration file if one is set. A file from another server, or
/// from before the data was moved, would start a server in the wrong directory.
/// </remarks>
internal sealed class ServerLayout(PostgresOptions options)
{
    /// <summary>Returns why a server must not be started with these files, or null if it can be.</summary>
    public string? Objection(PostgresEffectiveConfiguration configuration) =>
        Guarded(() => OtherServer(ConfReader.Read(OperatorsFile(configuration))));

    /// <summary>
    /// Returns why a newly created data directory could not be started, or null. This detects the problem before initdb
    /// or a base backup runs.
    /// </summary>
    /// <remarks>Files inside the data directory are ignored, because they will be replaced.</remarks>
    public string? ObjectionToCreation(PostgresEffectiveConfiguration configuration) =>
        Guarded(() =>
        {
            var settings = ConfReader.Read(OperatorsFile(configuration)).FindAll(setting => IsOutside(setting.File));
            return OtherServer(settings) ?? MissingFile(configuration, settings) ?? MissingFolder();
        });

    /// <summary>
    /// Returns the path of the file with the settings that the agent does not manage, written by the operator or by
    /// initdb. The file may not exist yet.
    /// </summary>
    public string OperatorsFile(PostgresEffectiveConfiguration configuration)
    {
        if (configuration.CustomConf is { } custom)
        {
            return Path.GetFullPath(custom, options.ConfigDirectory);
        }

        var stem = Path.Combine(options.ConfigDirectory, configuration.ConfigBaseName);
        var isOriginal =
            !File.Exists(stem + ".base.conf")
            && File.Exists(stem + ".conf")
            && !PostgresConfFile.IsGenerated(File.ReadAllText(stem + ".conf"));
        return isOriginal ? stem + ".conf" : stem + ".base.conf";
    }

    /// <summary>Whether two paths refer to the same directory, which need not exist yet.</summary>
    internal static bool IsSame(string one, string other)
    {
        var (a, b) = (
            Path.TrimEndingDirectorySeparator(Path.GetFullPath(one)),
            Path.TrimEndingDirectorySeparator(Path.GetFullPath(other))
        );
        return a == b || Real(a) == Real(b);
    }

    private string? OtherServer(List<ConfSetting> settings) =>
        settings.InForce("data_directory") is { } place && !IsSame(place.Value, options.DataDirectory)
            ? $"{place.Place} sets data_directory = '{place.Value}', but postgresql.data_dir is '{options.DataDirectory}'. PostgreSQL would run "
                + "the server in that other directory, so it is not started. Remove the line, or correct postgresql.data_dir"
            : null;

    private string? MissingFile(PostgresEffectiveConfiguration configuration, List<ConfSetting> settings)
    {
        if (
            configuration.CustomConf is { } custom
            && OperatorsFile(configuration) is var file
            && IsOutside(file)
            && !File.Exists(file)
        )
        {
            return $"postgresql.custom_conf = '{custom}': {file} does not exist, "
                + "and PostgreSQL does not start without it";
        }

        return settings.Find(setting => setting.IsBrokenInclude()) is { } broken
            ? $"{broken.Place} has {broken.Name} = '{broken.Value}', which does not exist, and PostgreSQL does not start without it"
            : null;
    }

    private string? MissingFolder()
    {
        var folder = options.ConfigDirectory;
        if (!IsOutside(folder))
        {
            return null;
        }

        var present = UnixFile.NearestFolder(folder);
        if (UnixFile.IsWritable(present))
        {
            return null;
        }

        return present == folder
            ? $"postgresql.config_dir = '{folder}': is not writable for this user, and the agent writes postgresql.conf there"
            : $"postgresql.config_dir = '{folder}': does not exist and cannot be created, because {present} is not writable for this user";
    }

    private bool IsOutside(string path) =>
        !(path + "/").StartsWith(options.DataDirectory + "/", StringComparison.Ordinal);

    /// <summary>Resolves all symbolic links, even if the last components of the path do not exist yet.</summary>
    private static string Real(string path) =>
        UnixFile.Canonical(path)
        ?? (Path.GetDirectoryName(path) is { } parent ? Path.Combine(Real(parent), Path.GetFileName(path)) : path);

    private static string? Guarded(Func<string?> look)
    {
        try
        {
            return look();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return $"PostgreSQL's configuration cannot be read, so its data directory is unknown: {e.Message}";
        }
    }
}
