using System.Net.Sockets;
using HaAgent.Model.Cluster;
using HaAgent.Model.Doctor;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Net;
using HaAgent.Postgres.Libpq;
using HaAgent.Postgres.Runtime;
using HaAgent.Postgres.Settings;
using HaAgent.Postgres.Sql;
using Npgsql;

namespace HaAgent.Postgres.Doctor;

/// <summary>Measures the local server and its logins for <c>haagentctl doctor</c>. Changes nothing.</summary>
/// <remarks>Each member of this class may block on the disk, so the caller must use a thread of its own.</remarks>
public sealed class PostgresDoctor
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4);

    private readonly ServerContext _context;

    internal PostgresDoctor(ServerContext context) => _context = context;

    public ServerFileReader Files => new(_context);

    public ServerChecker Checker => new(_context);

    /// <summary>Reads the local server's parameters. Throws if the server cannot be queried.</summary>
    public async Task<ComparedParameters> ReadParametersAsync()
    {
        // Another server may be listening on the port.
        if (!_context.Readings.Latest.IsRunning)
        {
            throw new InvalidOperationException("PostgreSQL is not running");
        }

        await using var session = await _context.ConnectAsync(Timeout, CancellationToken.None);
        return await DoctorQueries.ReadParametersAsync(session, _context.Configuration);
    }

    /// <summary>Describes the queries that block WAL replay, or else why the server could not be queried.</summary>
    public async Task<string[]> FindReplayBlockersAsync()
    {
        try
        {
            await using var session = await _context.ConnectAsync(Timeout, CancellationToken.None);
            return [.. (await session.QueryAsync(PostgresQueries.ReplayBlockers)).Select(row => $"{row[0]}")];
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException)
        {
            return [$"unknown, because pg_stat_activity could not be read: {SqlErrors.Describe(e)}"];
        }
    }

    /// <summary>Returns when the certificate that the local server presents expires; null if it has none.</summary>
    public async Task<DateTimeOffset?> GetServedCertificateExpiryAsync()
    {
        var (host, port) = _context.Connections.GetLocalEndpoint(pidFile: null, useSocket: false);
        return Uri.CheckHostName(host) == UriHostNameType.Unknown
            ? null
            : await ServerCertificateProbe.GetExpiryAsync(
                new UriBuilder("postgres", host, port).Uri,
                tls: null,
                _context.Clock
            );
    }

    /// <summary>Opens a physical replication connection to another member, as a standby would.</summary>
    public Task<LoginResult> TestReplicationLoginAsync(Member member) =>
        TestLoginAsync(member, _context.Options.Replication, _context.Connections.CreateReplicationSource, []);

    /// <summary>Logs in to another member as the rewind user, and checks the privileges that pg_rewind needs.</summary>
    public Task<LoginResult> TestRewindLoginAsync(Member member) =>
        TestLoginAsync(
            member,
            _context.Options.Rewind,
            address => _context.Connections.CreateRewindSource(address),
            _context.Configuration.UsePgRewind ? PostgresQueries.FunctionsUsedByRewind : []
        );

    private async Task<LoginResult> TestLoginAsync(
        Member member,
        UserCredentials credentials,
        Func<UpstreamAddress, SessionSource> createSource,
        string[] functions
    )
    {
        var user = credentials.Username ?? Environment.UserName;
        if (!UpstreamAddress.TryParse(member.ConnUrl, out var address))
        {
            return new(user, LoginOutcome.Inconclusive, "the member has published no valid conn_url");
        }

        try
        {
            await using var session = await SqlSession.OpenAsync(
                createSource(address),
                _context.Clock,
                Timeout,
                CancellationToken.None
            );
            foreach (var function in functions)
            {
                if (await session.QueryAsync(DoctorQueries.MayExecute, function) is not [[true]])
                {
                    return new(user, LoginOutcome.MissingPrivilege, $"the user may not execute {function}");
                }
            }

            return new(user, LoginOutcome.Accepted, Error: null);
        }
        catch (PostgresException e) when (DependsOnRole(e, member))
        {
            return new(user, LoginOutcome.Inconclusive, "pg_hba.conf differs by role, and the member is a standby");
        }
        catch (Exception e) when (IsLoginFailure(e))
        {
            return new(user, Classify(e), SqlErrors.Describe(e));
        }
    }

    private bool DependsOnRole(PostgresException error, Member member) =>
        error.SqlState == PostgresErrorCodes.InvalidAuthorizationSpecification
        && member.Role == PostgresRole.Replica
        && !(_context.Configuration.GetHbaLines(isPrimary: true) ?? []).SequenceEqual(
            _context.Configuration.GetHbaLines(isPrimary: false) ?? []
        );

    private static bool IsLoginFailure(Exception e) => e is NpgsqlException or TimeoutException;

    private static LoginOutcome Classify(Exception e) =>
        e switch
        {
            PostgresException { SqlState: PostgresErrorCodes.CannotConnectNow } => LoginOutcome.Unreachable,
            TimeoutException or NpgsqlException { InnerException: TimeoutException or SocketException } =>
                LoginOutcome.Unreachable,
            _ => LoginOutcome.Refused,
        };
}
