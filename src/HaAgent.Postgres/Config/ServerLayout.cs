namespace HaAgent.Postgres.Config;

/// <summary>Whether PostgreSQL, started with the present files, is the server of <c>postgresql.data_dir</c>. Changes nothing.</summary>
/// <remarks>
/// PostgreSQL takes its data directory from its configuration file if the file names one. A file from another server, or from before a move,
/// would start the server in the old directory.
/// </remarks>
internal sealed class ServerLayout(PostgresOptions options)
{
    /// <summary>Why no server may be started with these files; null: nothing is against it.</summary>
    public string? Objection(PostgresEffectiveConfiguration configuration) =>
        Guarded(() => OtherServer(ConfReader.Read(OperatorsFile(configuration))));

    /// <summary>
    /// Why no data directory may be created here. It is better to know what would prevent a start before initdb or a base backup has run.
    /// </summary>
    /// <remarks>The content of the data directory does not matter, because it is replaced.</remarks>
    public string? ObjectionToCreation(PostgresEffectiveConfiguration configuration) =>
        Guarded(() =>
        {
            var settings = ConfReader.Read(OperatorsFile(configuration)).FindAll(setting => IsOutside(setting.File));
            return OtherServer(settings) ?? MissingFile(configuration, settings) ?? MissingFolder();
        });

    /// <summary>The file with the settings that the agent does not manage: the operator's, or the one of initdb.</summary>
    /// <returns>It may not exist yet.</returns>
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

    /// <summary>Two names of the same directory, which need not exist yet.</summary>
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
                + "the server of the other place, so it is not started. Remove the line, or correct postgresql.data_dir"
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
            return $"postgresql.custom_conf = '{custom}': {file} does not exist, and PostgreSQL does not start without it";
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
        return UnixFile.IsWritable(present) ? null
            : present == folder
                ? $"postgresql.config_dir = '{folder}': is not writable for this user, and the agent writes postgresql.conf there"
            : $"postgresql.config_dir = '{folder}': does not exist and cannot be created, because {present} is not writable for this user";
    }

    private bool IsOutside(string path) =>
        !(path + "/").StartsWith(options.DataDirectory + "/", StringComparison.Ordinal);

    /// <summary>With all links resolved, also of a directory that is still to be made.</summary>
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
            return $"PostgreSQL's configuration cannot be read, so it is not known which server it would start: {e.Message}";
        }
    }
}
