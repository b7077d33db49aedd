using System.Text.Json.Nodes;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Connections.Sql;

namespace HaAgent.Postgres.Configuration.Preflight;

/// <summary>Finds logins of the agent, the replication user or the rewind user that no rule accepts.</summary>
/// <remarks>
/// This finds a forgotten rule before there is a server. Whether networks, TLS and passwords fit is left to the real
/// logins of <c>haagentctl doctor</c>.
/// </remarks>
public static class HbaCheck
{
    /// <summary>Stands for the rules that initdb creates if the operator chooses a method for TCP.</summary>
    private static readonly string[] InitDbRules = ["host all,replication all localhost trust"];

    /// <summary>Returns one warning for each kind of connection that the rules of a primary would refuse.</summary>
    public static IEnumerable<string> GetWarnings(PostgresEffectiveConfiguration configuration)
    {
        if (FindRules(configuration) is not (string origin, IEnumerable<string> lines))
        {
            return [];
        }

        var options = configuration.Local;
        string?[] warnings =
        [
            Check(options.Replication, database: null, "Replicas could not be created or stream WAL"),
            configuration.UsePgRewind
                ? Check(options.Rewind, configuration.Database, "pg_rewind could not rewind a former primary")
                : null,
            Path.IsPathRooted(origin) && MayNeedGssEncryption(configuration, lines)
                ? $"{origin}: has hostgssenc rules. If the agent's local login depends on one, set postgresql.authentication.superuser.gssencmode to prefer."
                : null,
        ];
        return warnings.OfType<string>();

        string? Check(UserCredentials credentials, string? database, string consequence)
        {
            var user = credentials.Username ?? Environment.UserName;
            var connections = database is null ? "replication connections" : $"connections to the database {database}";
            var usable = credentials.Password is null ? lines.Except(InitialHba.PasswordRules) : lines;
            return HbaRules.MayAccept(usable, new(database, user, options.ConnectAddress.Host, IsRemote: true))
                ? null
                : $"{origin}: no rule accepts {connections} of the user {user} from other members. {consequence}. "
                    + $"Add a rule such as \"host {database ?? "replication"} {user} NETWORK scram-sha-256\".";
        }
    }

    /// <summary>Returns one message for each login that a proposed dynamic configuration would lock out.</summary>
    /// <remarks>
    /// A login that the current rules seem to refuse too is omitted: it is not needed, or it arrives through a proxy.
    /// </remarks>
    public static IEnumerable<string> FindNewLockouts(PostgresEffectiveConfiguration current, JsonObject proposed) =>
        current.GetParameters(isPrimary: true).ContainsKey("hba_file")
            ? []
            : FindLockouts(PostgresEffectiveConfiguration.Build(current.Local, proposed, current))
                .Except(FindLockouts(current));

    private static IEnumerable<string> FindLockouts(PostgresEffectiveConfiguration configuration)
    {
        var options = configuration.Local;
        var primaryRules = configuration.GetHbaLines(isPrimary: true);
        var replicator = options.Replication.Username ?? Environment.UserName;
        if (
            primaryRules is not null
            && !HbaRules.MayAccept(
                primaryRules,
                new(Database: null, replicator, options.ConnectAddress.Host, IsRemote: true)
            )
        )
        {
            yield return $"no rule accepts replication connections of the user {replicator} from other members";
        }

        var superuser = options.Superuser.Username ?? Environment.UserName;
        var host = new PostgresConnections(() => configuration)
            .GetLocalEndpoint(pidFile: null, configuration.UseUnixSocket)
            .Host;
        string[] clients = HbaRules.IsLoopback(host) ? ["127.0.0.1", "::1"] : [host];
        List<string>?[] rulesOfRoles =
        [
            primaryRules,
            configuration.GetHbaLines(isPrimary: false),
            configuration.GetHbaLines(isPrimary: false, isStandbyLeader: true),
        ];
        if (!rulesOfRoles.All(MayAcceptAgent))
        {
            yield return $"no rule accepts the agent's login as {superuser} "
                + $"to the database {configuration.Database} through {host}";
        }

        bool MayAcceptAgent(List<string>? rules) =>
            rules is null
            || clients.Any(client =>
                HbaRules.MayAccept(rules, new(configuration.Database, superuser, client, IsRemote: false))
            );
    }

    private static bool MayNeedGssEncryption(PostgresEffectiveConfiguration configuration, IEnumerable<string> lines) =>
        !configuration.UseUnixSocket
        && !configuration.Superuser.ConnectionOptions.ContainsKey("gssencmode")
        && lines.Any(line => line.TrimStart().StartsWith("hostgssenc", StringComparison.Ordinal));

    /// <summary>Returns the rules and where they come from, or null if they are not known before the start.</summary>
    private static (string Origin, IEnumerable<string> Lines)? FindRules(PostgresEffectiveConfiguration configuration)
    {
        var options = configuration.Local;
        var hbaFile = configuration.GetParameters(isPrimary: true).GetValueOrDefault("hba_file");
        var lines = hbaFile is null ? configuration.GetHbaLines(isPrimary: true) : null;
        if (lines is not null && (options.Section["pg_hba"] ?? options.Section["pg_hba_primary"]) is not null)
        {
            return ("postgresql.pg_hba", lines);
        }

        // The bootstrap section no longer applies to an existing cluster, whose file shows the rules in effect.
        var path = Path.Combine(options.ConfigDirectory, hbaFile ?? "pg_hba.conf");
        if (hbaFile is not null || !IsDataDirectoryMissing(options))
        {
            return TryReadLines(path) is { } fileLines ? (path, fileLines) : null;
        }

        if (lines is not null)
        {
            return ("bootstrap.dcs.postgresql.pg_hba", lines);
        }

        var initDbRules = InitialHba.IsMethodChosen(options, "host") ? InitDbRules : [];
        return WouldRunInitDb(options) && options.ConfigDirectory == options.DataDirectory
            ? ("bootstrap.pg_hba", initDbRules.Concat(options.BootstrapHba).Concat(InitialHba.PasswordRules))
            : null;
    }

    /// <summary>Returns the lines of a file, or null if it cannot be read.</summary>
    private static string[]? TryReadLines(string path)
    {
        try
        {
            // Devices and named pipes have no length, and reading one might never end.
            return new FileInfo(path).Length == 0 ? null : File.ReadAllLines(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return null;
        }
    }

    private static bool IsDataDirectoryMissing(PostgresOptions options) =>
        !File.Exists(Path.Combine(options.DataDirectory, "PG_VERSION"));

    private static bool WouldRunInitDb(PostgresOptions options) =>
        options.HasBootstrapSection && options.BootstrapMethod is null && IsDataDirectoryMissing(options);
}
