using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Core.Settings;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Sql;
using Npgsql;

namespace HaAgent.Postgres.Describing;

/// <summary>Reads from a server on this machine what an agent must know to take it over.</summary>
/// <param name="Settings">
/// By name: the settings from its files, its command line and its environment, and those that must be equal on all members.
/// </param>
/// <param name="ReplicationUser">The one role that may replicate and is no superuser; null: there is none, or there are several.</param>
/// <param name="BinDirectory">Of the program that runs.</param>
public sealed record RunningServer(
    PostgresVersion Version,
    ImmutableSortedDictionary<string, string> Settings,
    string? ReplicationUser,
    string BinDirectory
)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(15);

    public string DataDirectory => Settings["data_directory"];

    /// <summary>The name that somebody gave to the cluster; null: nobody did.</summary>
    /// <remarks>
    /// Debian calls the first server of each machine <c>15/main</c>. With such a scope, two independent databases would be taken for one
    /// cluster, and the agent of the second one would stop its server.
    /// </remarks>
    public string? Scope =>
        Settings["cluster_name"] is { Length: > 0 } name && !name.Contains('/', StringComparison.Ordinal) ? name : null;

    /// <param name="connection">See <see cref="LibpqSettings"/>; with <c>user</c>.</param>
    /// <exception cref="ConfigurationException">It does not answer, or this user has too few rights.</exception>
    public static async Task<RunningServer> AskAsync(
        IReadOnlyDictionary<string, string> connection,
        TimeProvider clock,
        CancellationToken stop
    )
    {
        ArgumentNullException.ThrowIfNull(connection);
        var (version, settings, replicationUser) = await QueryAsync(connection, clock, stop).ConfigureAwait(false);
        return new(version, settings, replicationUser, ProgramsOf(settings["data_directory"]));
    }

    private static async Task<(
        PostgresVersion Version,
        ImmutableSortedDictionary<string, string> Settings,
        string? ReplicationUser
    )> QueryAsync(IReadOnlyDictionary<string, string> connection, TimeProvider clock, CancellationToken stop)
    {
        try
        {
            var session = await SqlSession.OpenAsync(Source(connection), clock, Patience, stop).ConfigureAwait(false);
            await using (session.ConfigureAwait(false))
            {
                if (await session.QueryAsync(PostgresQueries.IsSuperuser).ConfigureAwait(false) is not [[true]])
                {
                    throw new ConfigurationException("The provided user does not have superuser privilege");
                }

                var version = await session.QueryAsync(PostgresQueries.VersionNumber).ConfigureAwait(false);
                var settings = await session.QueryAsync(PostgresQueries.ConfiguredSettings).ConfigureAwait(false);
                var users = await session.QueryAsync(PostgresQueries.ReplicationUsers).ConfigureAwait(false);
                return (
                    new((int)version[0][0]!),
                    settings.ToImmutableSortedDictionary(
                        row => (string)row[0]!,
                        row => row[1] as string ?? "",
                        StringComparer.OrdinalIgnoreCase
                    ),
                    users is [[string only]] ? only : null
                );
            }
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException)
        {
            throw new ConfigurationException($"Failed to establish PostgreSQL connection: {e.Message}");
        }
    }

    private static NpgsqlDataSource Source(IReadOnlyDictionary<string, string> connection)
    {
        var section = new JsonObject { ["username"] = connection["user"] };
        foreach (var (key, value) in connection)
        {
            section[key] = value;
        }

        var portText = connection.GetValueOrDefault("port") ?? "5432";
        if (
            !int.TryParse(portText, NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            || port is < 1 or > 65535
        )
        {
            throw new ConfigurationException("Failed to parse DSN string");
        }

        var host = connection.GetValueOrDefault("host") is { Length: > 0 } given
            ? given
            : new[] { "/var/run/postgresql", "/tmp" }.FirstOrDefault(folder =>
                File.Exists(string.Create(CultureInfo.InvariantCulture, $"{folder}/.s.PGSQL.{port}"))
            ) ?? "localhost";
        return PostgresConnections.To(
            host,
            port,
            UserCredentials.Read(section, "--dsn"),
            connection.GetValueOrDefault("dbname") ?? "postgres"
        );
    }

    /// <summary>The folder of the program that the postmaster of this data directory runs from.</summary>
    private static string ProgramsOf(string dataDirectory)
    {
        PostmasterPidFile? file;
        try
        {
            file = PostmasterPidFile.TryRead(dataDirectory);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ConfigurationException(
                $"Error while reading postmaster.pid file: {e.Message.TrimEnd('.')}. Run this as the user that PostgreSQL runs as."
            );
        }

        if (file is null)
        {
            throw new ConfigurationException(
                $"Failed to obtain postmaster pid from postmaster.pid file: {dataDirectory} is not here. Run this on the server's own machine."
            );
        }

        var process = string.Create(CultureInfo.InvariantCulture, $"/proc/{file.Pid}");
        if (!Directory.Exists(process))
        {
            throw new ConfigurationException("Obtained postmaster pid doesn't exist.");
        }

        try
        {
            return Path.GetDirectoryName(File.ResolveLinkTarget(process + "/exe", returnFinalTarget: false)?.FullName)
                ?? "";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ConfigurationException(
                $"It is not known from where the server was started: {e.Message.TrimEnd('.')}. Run this as the user that PostgreSQL runs as."
            );
        }
    }
}
