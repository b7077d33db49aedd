using System.Net;
using System.Text.RegularExpressions;
using HaAgent.Postgres.Settings;

namespace HaAgent.Postgres.Preflight;

/// <summary>Warns if <c>pg_hba.conf</c> has no rule at all for the replication user or the rewind user.</summary>
/// <remarks>
/// This finds a forgotten rule before there is a server. Whether networks, TLS and passwords fit is left to the real
/// logins of <c>haagentctl doctor</c>.
/// </remarks>
internal static partial class HbaCheck
{
    /// <summary>The rules for TCP connections that initdb creates.</summary>
    private static readonly string[] InitDbRules = ["host all,replication all localhost trust"];

    /// <summary>Returns one warning for each kind of connection that the rules of a primary would refuse.</summary>
    public static IEnumerable<string> GetWarnings(PostgresEffectiveConfiguration configuration)
    {
        if (FindRules(configuration) is not var (origin, lines))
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
            return lines.Any(line => MayAccept(line, database, user, IsLoopback(options.ConnectAddress.Host)))
                ? null
                : $"{origin}: no rule accepts {connections} of the user {user} from other members. {consequence}. "
                    + $"Add a rule such as \"host {database ?? "replication"} {user} NETWORK scram-sha-256\".";
        }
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

        return WouldRunInitDb(options) && options.ConfigDirectory == options.DataDirectory
            ? ("bootstrap.pg_hba", InitDbRules.Concat(options.BootstrapHba))
            : null;
    }

    /// <summary>Returns the lines of a file with its continuation lines joined, or null if it cannot be read.</summary>
    private static string[]? TryReadLines(string path)
    {
        try
        {
            // Devices and named pipes have no length, and reading one might never end.
            return new FileInfo(path).Length == 0
                ? null
                : File.ReadAllText(path).Replace("\\\n", " ", StringComparison.Ordinal).Split('\n');
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return null;
        }
    }

    private static bool IsDataDirectoryMissing(PostgresOptions options) =>
        !File.Exists(Path.Combine(options.DataDirectory, "PG_VERSION"));

    private static bool WouldRunInitDb(PostgresOptions options) =>
        options is { HasBootstrapSection: true, BootstrapMethod: null } && IsDataDirectoryMissing(options);

    /// <param name="database">Null for physical replication, which the keyword <c>all</c> does not match.</param>
    private static bool MayAccept(string rule, string? database, string user, bool isClusterOnLoopback)
    {
        string[] fields = [.. Field().Matches(rule).Select(match => match.Value).TakeWhile(field => field != "#")];
        if (fields is not [not "local", var databases, var users, var address, .., not "reject"])
        {
            return fields is ["include" or "include_if_exists" or "include_dir", ..];
        }

        string[] sameUser = user == database ? ["sameuser"] : [];
        string[] databaseNames = database is null
            ? ["replication"]
            : [database, "all", "samerole", "samegroup", .. sameUser];
        return MayName(databases, databaseNames)
            && MayName(users, [user, "all"])
            && (isClusterOnLoopback || !IsLoopback(address));
    }

    /// <summary>The prefixes mark a file of names, the members of a role, and a regular expression.</summary>
    private static bool MayName(string list, string[] names) =>
        list.Split(',')
            .Select(item => item.Trim().Trim('"'))
            .Any(item => item is ['@' or '+' or '/', ..] || names.Contains(item));

    private static bool IsLoopback(string host) =>
        host == "localhost"
        || (IPAddress.TryParse(host.Split('/')[0], out var address) && IPAddress.IsLoopback(address));

    /// <summary>Matches the start of a comment, or a field. A field continues after a comma, and in quotes.</summary>
    [GeneratedRegex("""#|(?:"[^"]*"|,\s*|[^\s",#])+""")]
    private static partial Regex Field();
}
