namespace HaAgent.Postgres.Config;

/// <summary>Before version 15, PostgreSQL keeps its statistics in files of a folder, and does not start without that folder.</summary>
/// <remarks>Debian puts it below <c>/var/run</c>, which every reboot empties, and only <c>pg_ctlcluster</c> would create it again.</remarks>
internal static class StatisticsFolder
{
    private const string Parameter = "stats_temp_directory";

    /// <summary>Creates the folder if it is missing. Blocks on disk.</summary>
    /// <param name="configurationFile">What the server will be started with.</param>
    /// <param name="dataDirectory">Where <c>postgresql.auto.conf</c> is, and where a relative folder begins.</param>
    /// <param name="version">Of the server.</param>
    /// <param name="warn">Told when it cannot be created.</param>
    public static void Prepare(
        string configurationFile,
        string dataDirectory,
        PostgresVersion version,
        Action<string> warn
    )
    {
        if (!version.Has(PostgresCapability.StatisticsInFiles))
        {
            return;
        }

        var settings = ConfReader
            .Read(configurationFile)
            .Concat(ConfReader.Read(PostgresConfFile.AutoConf(dataDirectory)));
        if (settings.InForce(Parameter) is not { Value.Length: > 0 } setting)
        {
            return;
        }

        try
        {
            UnixFile.CreateFolders(Path.GetFullPath(setting.Value, dataDirectory));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            warn(
                $"{setting.Place} sets {Parameter} = '{setting.Value}'. PostgreSQL needs that folder to start, and it cannot be created ({e.Message}). "
                    + "Create it and give it to the user of PostgreSQL, or remove the line"
            );
        }
    }
}
