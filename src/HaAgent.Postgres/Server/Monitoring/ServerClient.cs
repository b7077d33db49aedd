using System.Net.Sockets;
using System.Text.Json.Nodes;
using HaAgent.Platform.Linux;
using HaAgent.Platform.Processes;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Connections.Libpq;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Postgres.Server.Control;
using Microsoft.Extensions.Logging;

namespace HaAgent.Postgres.Server.Monitoring;

/// <summary>Queries the local server and its peers, through SQL sessions and PostgreSQL's programs.</summary>
internal abstract class ServerClient : ServerSettings
{
    protected ServerClient(PostgresOptions options, JsonObject dynamicConfig, TimeProvider clock, ILogger log)
        : base(options, dynamicConfig, clock, log)
    {
        Runner = new ProcessRunner(clock);
        Binary = new ServerBinary(Runner, () => Configuration);
        Addresses = Configuration;
        Connections = new PostgresConnections(() => Configuration, () => Binary.LastVersion, () => Addresses.Local);
        Sessions = new RoutineSessions(this);
        ControlData = new PgControlData(Runner, () => Configuration, options.DataDirectory);
    }

    public ProcessRunner Runner { get; }

    public PostgresConnections Connections { get; }

    public RoutineSessions Sessions { get; }

    public ServerBinary Binary { get; }

    public PgControlData ControlData { get; }

    public ReadingCache Readings { get; } = new();

    /// <summary>
    /// The configuration whose addresses the agent connects to and publishes. After a reload has changed
    /// <c>listen</c>, this is the earlier one until the server is restarted.
    /// </summary>
    public PostgresEffectiveConfiguration Addresses
    {
        get;
        set
        {
            field = value;
            Readings.Update(before => before with { ConnUrl = value.ConnUrl, ProxyUrl = value.ProxyUrl });
        }
    }

    /// <summary>Checks whether a process listens on the server's address. Blocks for up to two seconds.</summary>
    public SocketError ConnectToOwnAddress() =>
        PostmasterPing.Connect(
            Connections.GetLocalEndpoint(pidFile: null, useSocket: true).Host,
            Connections.GetLocalEndpoint(pidFile: null, useSocket: false).Host,
            Addresses.Local.Port
        );

    /// <summary>Opens a superuser session on the local server, even if all ordinary connections are in use.</summary>
    /// <param name="database">The database, or null for the configured one.</param>
    public Task<SqlSession> ConnectAsync(
        TimeSpan timeout,
        CancellationToken cancellationToken,
        string? database = null,
        string applicationName = PostgresConnections.ApplicationName
    )
    {
        // Without the file, the configured address is used.
        var pidFile = OptionalRead.Run(() => PostmasterPidFile.TryRead(DataDirectory));
        var source = Connections.GetLocalSessionSource(pidFile, applicationName, database);
        return ConnectAsync(source, timeout, cancellationToken);
    }

    /// <summary>Opens a local session for a step. Its statements may run while their backend makes progress.</summary>
    public async Task<SqlSession> ConnectForLongWorkAsync(string database, CancellationToken cancellationToken)
    {
        var session = await ConnectAsync(Options.StallTimeout, cancellationToken, database);
        WorkProcesses.Current?.Add(session.BackendPid);
        session.SetDeadline(Clock, ProcessRunner.UntilStalled, cancellationToken);
        return session;
    }

    /// <summary>Opens a session on another server as the rewind user.</summary>
    public Task<SqlSession> ConnectAsync(
        UpstreamAddress server,
        TimeSpan timeout,
        CancellationToken cancellationToken,
        int statementTimeoutMs = PostgresConnections.RemoteStatementTimeoutMs
    ) => ConnectAsync(Connections.CreateRewindSource(server, statementTimeoutMs), timeout, cancellationToken);

    /// <inheritdoc cref="SqlSession.OpenAsync"/>
    public Task<SqlSession> ConnectAsync(SessionSource source, TimeSpan timeout, CancellationToken cancellationToken) =>
        SqlSession.OpenAsync(source, Clock, timeout, cancellationToken);

    /// <summary>The last postmaster that paused at the recovery target of a custom bootstrap, or null.</summary>
    public PostmasterPidFile? PausedBootstrap { get; set; }
}
