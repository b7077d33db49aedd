using System.Net;
using HaAgent.Model.Formats;
using HaAgent.Postgres.Settings;

namespace HaAgent.Postgres.Preflight;

/// <summary>
/// Finds <c>pg_hba.conf</c> rules under which the other members could not replicate from this one, or could not run
/// <c>pg_rewind</c> against it. A rule whose effect is unknown is assumed to accept the connection.
/// </summary>
/// <remarks>
/// The addresses of the other members are not in the configuration. This member's own address stands in for them,
/// because members usually share a network and their rules.
/// </remarks>
internal sealed class HbaCheck
{
    private static readonly string[] PasswordMethods = ["scram-sha-256", "md5", "password"];

    /// <summary>The rules for TCP connections that initdb creates.</summary>
    private static readonly string[] InitDbRules =
    [
        "host all all 127.0.0.1/32 trust",
        "host all all ::1/128 trust",
        "host replication all 127.0.0.1/32 trust",
        "host replication all ::1/128 trust",
    ];

    private readonly string _origin;
    private readonly List<HbaRule> _rules;
    private readonly IPAddress? _ownAddress;
    private readonly bool _mayOfferTls;

    private HbaCheck(PostgresEffectiveConfiguration configuration, string origin, IEnumerable<string> lines)
    {
        _origin = origin;
        _rules = HbaRule.Parse(lines);
        _ownAddress = GetSourceAddress(configuration.Local.ConnectAddress.Host);
        _mayOfferTls = configuration.GetParameters(isPrimary: true).GetValueOrDefault("ssl") is { } ssl
            ? ValueParsers.ParseBool(ssl) != false
            : !WouldRunInitDb(configuration.Local) || configuration.CustomConf is not null;
    }

    /// <summary>Returns one warning for each kind of connection that the rules of a primary would refuse.</summary>
    public static IEnumerable<string> GetWarnings(PostgresEffectiveConfiguration configuration)
    {
        if (FindRules(configuration) is not var (origin, lines))
        {
            return [];
        }

        var check = new HbaCheck(configuration, origin, lines);
        var options = configuration.Local;
        string?[] warnings =
        [
            check.Check(options.Replication, database: null, "Replicas could not be created or stream WAL"),
            configuration.UsePgRewind
                ? check.Check(options.Rewind, configuration.Database, "pg_rewind could not rewind a former primary")
                : null,
            Path.IsPathRooted(origin) && MayNeedGssEncryption(configuration, lines)
                ? $"{origin}: has hostgssenc rules. If the agent's local login depends on one, set postgresql.authentication.superuser.gssencmode to prefer."
                : null,
        ];
        return warnings.OfType<string>();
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

    /// <summary>Returns the address from which this member connects to others, or null if it is unknown.</summary>
    private static IPAddress? GetSourceAddress(string host) =>
        host switch
        {
            "0.0.0.0" or "::" => null,

            // Linux uses 127.0.0.1 as the source of a connection to any IPv4 loopback address.
            "localhost" or ['1', '2', '7', '.', ..] => IPAddress.Loopback,
            _ => IPAddress.TryParse(host, out var address) ? address : null,
        };

    private string? Check(UserCredentials credentials, string? database, string consequence)
    {
        var user = credentials.Username ?? Environment.UserName;

        // A member's own rules may list only the other members, each by its address.
        var addresses = _rules
            .Select(rule => rule.SingleAddress)
            .Where(address => address is not null && !IPAddress.IsLoopback(address))
            .Append(_ownAddress);
        var methods = addresses
            .SelectMany(address =>
                GetTlsChoices(credentials).Select(tls => new HbaClient(user, database, address, tls))
            )
            .SelectMany(FindAcceptingMethods)
            .ToList();
        var connection = database is null ? "replication connections" : $"connections to the database {database}";
        if (methods.Count == 0)
        {
            var source = _ownAddress is null ? "other hosts" : $"this member's network (such as {_ownAddress})";
            return $"{_origin}: no rule accepts {connection} of the user {user} from {source}. {consequence}. "
                + $"Add a rule such as \"host {database ?? "replication"} {user} NETWORK scram-sha-256\"{GetTlsAdvice()}.";
        }

        return credentials.Password is null && methods.TrueForAll(PasswordMethods.Contains)
            ? $"{_origin}: {connection} of the user {user} need a password, but postgresql.authentication has none for that user. {consequence}."
            : null;
    }

    private string GetTlsAdvice() =>
        !_mayOfferTls && _rules.Exists(rule => rule.RequiresTls) ? ", or set ssl to on for the hostssl rules" : "";

    /// <summary>Returns whether libpq tries to connect with TLS, without it, or both.</summary>
    private bool[] GetTlsChoices(UserCredentials credentials) =>
        credentials.ConnectionOptions.GetValueOrDefault("sslmode") switch
        {
            "disable" => [false],
            "require" or "verify-ca" or "verify-full" => [true],
            _ => _mayOfferTls ? [true, false] : [false],
        };

    /// <summary>Returns the methods of the rules that may accept the client. The first matching rule decides.</summary>
    private IEnumerable<string> FindAcceptingMethods(HbaClient client)
    {
        foreach (var rule in _rules)
        {
            var match = rule.Match(client);
            if (match != HbaMatch.No && rule.Method != "reject")
            {
                yield return rule.Method;
            }

            if (match == HbaMatch.Yes)
            {
                yield break;
            }
        }
    }
}
