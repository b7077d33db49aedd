using HaAgent.Model.Findings;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Postgres.Connections.Libpq;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Monitoring;
using Npgsql;

namespace HaAgent.Features.Health.Server;

/// <summary>Logs in to a server. Each <c>Try</c> method returns the error, or null without a fault.</summary>
/// <remarks>They call <c>onUndecided</c> if the server has neither accepted nor rejected the credentials.</remarks>
public sealed class LoginProbe
{
    private const string MayExecute = "SELECT pg_catalog.has_function_privilege($1::text, 'EXECUTE')";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4);

    private readonly ServerClient _context;

    internal LoginProbe(ServerClient context) => _context = context;

    /// <summary>Logs in to the local server with its default settings, and throws the error of a failure.</summary>
    internal static async Task LogInLocallyAsync(
        ServerClient context,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var pidFile = PostmasterPidFile.TryRead(context.DataDirectory);
        var source = new SessionSource(() => context.Connections.CreateLoginCheckSource(pidFile));
        await using var session = await context.ConnectAsync(source, timeout, cancellationToken);
    }

    /// <summary>
    /// Opens a new session on the local server, because open sessions do not notice that logins fail.
    /// </summary>
    /// <returns>The fault as it applies to a leader; null without one, or during a start or a stop.</returns>
    public async Task<Finding?> CheckLocalAsync()
    {
        try
        {
            await LogInLocallyAsync(_context, Timeout, CancellationToken.None);
            return null;
        }
        catch (PostgresException e)
            when (e.SqlState is PostgresErrorCodes.CannotConnectNow or PostgresErrorCodes.AdminShutdown)
        {
            return null;
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException)
        {
            _context.Connections.ReportFailedLogin();

            // SQLSTATE classes 28 and 3D concern the agent's own role and database, so applications may be unaffected.
            var sqlState = (e as PostgresException)?.SqlState ?? "";
            var concernsAgent =
                sqlState.StartsWith("28", StringComparison.Ordinal)
                || sqlState.StartsWith("3D", StringComparison.Ordinal);
            var finding = concernsAgent
                ? FindingCatalog.ServerLogin.Warning(
                    "PostgreSQL rejects a new login of the agent",
                    "Correct pg_hba.conf or postgresql.authentication.superuser, before the agent's open sessions end.",
                    command: null
                )
                : FindingCatalog.ServerLogin.Critical(
                    "new logins to PostgreSQL fail",
                    "Remove the cause of the error, or switch over to another member.",
                    command: null
                );
            return finding.WithDetail(SqlErrors.Describe(e));
        }
    }

    /// <summary>Opens a replication connection. Of the hosts of a remote cluster, one must accept it.</summary>
    public async Task<ErrorMessage?> TryReplicationAsync(Upstream server, bool isStandby, Action? onUndecided = null)
    {
        var errors = await Task.WhenAll(
            WalSource
                .GetUrls(server)
                .Select(url => TryAsync(url, isStandby, _context.Connections.CreateReplicationSource, [], onUndecided))
        );
        return errors.Any(error => error is null) ? null : errors.FirstOrDefault();
    }

    /// <summary>Logs in as the rewind user, and checks the privileges that pg_rewind needs.</summary>
    public Task<ErrorMessage?> TryRewindAsync(Upstream server, bool isStandby, Action? onUndecided = null)
    {
        return TryAsync(
            server.ConnUrl,
            isStandby,
            address => _context.Connections.CreateRewindSource(address),
            _context.Configuration.UsePgRewind ? PostgresQueries.FunctionsUsedByRewind : [],
            onUndecided
        );
    }

    private async Task<ErrorMessage?> TryAsync(
        string url,
        bool isStandby,
        Func<UpstreamAddress, SessionSource> createSource,
        string[] functions,
        Action? onUndecided
    )
    {
        if (!UpstreamAddress.TryParse(url, out var address))
        {
            return "the conn_url is invalid";
        }

        try
        {
            await using var session = await _context.ConnectAsync(
                createSource(address),
                Timeout,
                CancellationToken.None
            );
            foreach (var function in functions)
            {
                var rows = await session.QueryAsync(MayExecute, function);
                if (rows[0][0] is not true)
                {
                    return $"the user may not execute {function}";
                }
            }

            return null;
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException)
        {
            // The members may probe at the same time, and the server reports its limits itself.
            var sqlState = (e as PostgresException)?.SqlState;
            var isBusy =
                sqlState
                is PostgresErrorCodes.CannotConnectNow
                    or PostgresErrorCodes.AdminShutdown
                    or PostgresErrorCodes.TooManyConnections;
            if (isBusy || sqlState is null)
            {
                onUndecided?.Invoke();
            }

            // A standby may have other pg_hba rules than it will have as the primary.
            var mayPassAsPrimary =
                sqlState == PostgresErrorCodes.InvalidAuthorizationSpecification && isStandby && DoRulesDependOnRole();
            return isBusy || mayPassAsPrimary ? null : SqlErrors.Describe(e);
        }
    }

    private bool DoRulesDependOnRole() =>
        !(_context.Configuration.GetHbaLines(isPrimary: true) ?? []).SequenceEqual(
            _context.Configuration.GetHbaLines(isPrimary: false) ?? []
        );
}
