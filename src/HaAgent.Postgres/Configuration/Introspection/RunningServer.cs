using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Configuration.Versions;
using HaAgent.Postgres.Connections.Libpq;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Postgres.Server.Control;
using Npgsql;

namespace HaAgent.Postgres.Configuration.Introspection;

/// <summary>
/// The properties of a running local server that are needed to generate an agent configuration for that server.
/// </summary>
/// <param name="Settings">
/// The parameters that are set in the server's files, command line or environment, plus the parameters that must be
/// equal on all members.
/// </param>
/// <param name="ReplicationUser">
/// The only replication role that is not a superuser. Null if there is none or more than one.
/// </param>
/// <param name="BinDirectory">The directory of the running <c>postgres</c> executable.</param>
/// <remarks>Most error messages in this class begin with Patroni's wording.</remarks>
public sealed record RunningServer(
    PostgresVersion Version,
    ImmutableSortedDictionary<string, string> Settings,
    string? ReplicationUser,
    string BinDirectory
)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);

    /// <summary>The replication slots that a failover would lose unless they are configured as permanent.</summary>
    public ImmutableArray<PermanentSlot> Slots { get; init; } = [];

    public string DataDirectory => Settings["data_directory"];

    /// <summary>
    /// The value for the agent's <c>scope</c> setting: the <c>cluster_name</c> that the operator chose, or null if
    /// there is none.
    /// </summary>
    /// <remarks>
    /// A name that contains a slash is taken to be Debian's default, such as <c>15/main</c>, and is ignored because it
    /// is the same on every host. With that name as the scope, two independent servers would be treated as one cluster,
    /// and the agent that joined second would stop its server.
    /// </remarks>
    public string? Scope =>
        Settings["cluster_name"] is { Length: > 0 } name && !name.Contains('/', StringComparison.Ordinal) ? name : null;

    /// <summary>Connects to the server and reads its properties.</summary>
    /// <param name="connectionOptions">
    /// The result of <see cref="LibpqSettings.Read"/>. It must contain <c>user</c>.
    /// </param>
    /// <exception cref="ConfigurationException">
    /// The server is unreachable, or the user lacks the required privileges.
    /// </exception>
    public static async Task<RunningServer> InspectAsync(
        IReadOnlyDictionary<string, string> connectionOptions,
        TimeProvider clock,
        CancellationToken cancellationToken
    )
    {
        try
        {
            var source = GetSessionSource(connectionOptions);
            await using var session = await SqlSession.OpenAsync(source, clock, Timeout, cancellationToken);
            if (await session.QueryValueAsync(PostgresQueries.IsSuperuser) is not true)
            {
                throw new ConfigurationException("The provided user does not have superuser privilege");
            }

            var version = await session.QueryAsync(PostgresQueries.VersionNumber);
            var settings = await session.QueryAsync(PostgresQueries.ConfiguredSettings);
            var onlyUser = await session.QueryValueAsync(PostgresQueries.ReplicationUsers);
            var slots = await session.QueryAsync(PostgresQueries.SlotsToKeep);
            var values = settings.ToImmutableSortedDictionary(
                row => (string)row[0]!,
                row => row[1] as string ?? "",
                StringComparer.OrdinalIgnoreCase
            );
            return new RunningServer(
                new PostgresVersion((int)version[0][0]!),
                values,
                onlyUser as string,
                FindBinDirectory(values["data_directory"])
            )
            {
                Slots =
                [
                    .. slots.Select(row => new PermanentSlot((string)row[0]!, row[1] as string, row[2] as string)),
                ],
            };
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException)
        {
            throw new ConfigurationException($"Failed to establish PostgreSQL connection: {e.Message}");
        }
    }

    private static SessionSource GetSessionSource(IReadOnlyDictionary<string, string> connectionOptions)
    {
        var section = new JsonObject { ["username"] = connectionOptions["user"] };
        foreach (var (key, value) in connectionOptions)
        {
            section[key] = value;
        }

        var portText = connectionOptions.GetValueOrDefault("port") ?? "5432";
        if (!Digits.TryParse(portText, out int port) || port is < 1 or > 65535)
        {
            throw new ConfigurationException("Failed to parse DSN string");
        }

        var host = connectionOptions.GetValueOrDefault("host") is { Length: > 0 } configuredHost
            ? configuredHost
            : new[] { "/var/run/postgresql", "/tmp" }.FirstOrDefault(directory =>
                File.Exists(SocketDirectories.GetSocketPath(directory, port))
            ) ?? "localhost";
        return PostgresConnections.GetExplicitSource(
            new UpstreamAddress(host, port, connectionOptions.GetValueOrDefault("dbname") ?? "postgres"),
            UserCredentials.Read(section, "--dsn")
        );
    }

    /// <summary>Returns the directory of the executable that the data directory's postmaster is running.</summary>
    private static string FindBinDirectory(string dataDirectory)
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
                $"Failed to obtain postmaster pid from postmaster.pid file: {dataDirectory} is not on this host. Run this on the server's own machine."
            );
        }

        var procDirectory = $"/proc/{file.Pid}";
        if (!Directory.Exists(procDirectory))
        {
            throw new ConfigurationException("Obtained postmaster pid doesn't exist.");
        }

        try
        {
            return Path.GetDirectoryName(
                File.ResolveLinkTarget(procDirectory + "/exe", returnFinalTarget: false)?.FullName
            ) ?? "";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ConfigurationException(
                $"The server's executable could not be determined: {e.Message.TrimEnd('.')}. Run this as the user that PostgreSQL runs as."
            );
        }
    }
}
