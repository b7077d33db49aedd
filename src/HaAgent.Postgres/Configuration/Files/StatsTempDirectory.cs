using HaAgent.Platform.FileSystem;
using HaAgent.Postgres.Configuration.Parameters;
using HaAgent.Postgres.Configuration.Versions;

namespace HaAgent.Postgres.Configuration.Files;

/// <summary>Creates <c>stats_temp_directory</c>, which PostgreSQL before version 15 needs in order to start.</summary>
/// <remarks>
/// Debian places this directory below <c>/var/run</c>, which is emptied at every reboot. Debian's <c>pg_ctlcluster</c>
/// recreates the directory, but the agent does not start the server through that tool.
/// </remarks>
internal static class StatsTempDirectory
{
    private const string Parameter = "stats_temp_directory";

    /// <summary>Creates the directory if the server needs it and it is missing. Performs blocking I/O.</summary>
    /// <param name="configurationFile">The file that the server will be started with.</param>
    /// <param name="dataDirectory">
    /// The location of <c>postgresql.auto.conf</c>, and the base for a relative path.
    /// </param>
    /// <param name="warn">Receives a message if the directory cannot be created.</param>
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
            .Concat(ConfReader.Read(PostgresConfFile.GetAutoConfPath(dataDirectory)));
        if (settings.FindEffective(Parameter) is not { Value.Length: > 0 } setting)
        {
            return;
        }

        try
        {
            UnixFileSystem.CreatePrivateDirectories(Path.GetFullPath(setting.Value, dataDirectory));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            warn(
                $"{setting.Location} sets {Parameter} = '{setting.Value}'. PostgreSQL needs that directory to start, and it cannot be created ({e.Message}). "
                    + "Create it and change its owner to the OS user that runs PostgreSQL, or remove the line"
            );
        }
    }
}
