using System.Net;
using System.Text.RegularExpressions;

namespace HaAgent.Postgres.Preflight;

/// <summary>Whether a rule applies to a connection. The result for several fields is the lowest of theirs.</summary>
internal enum HbaMatch
{
    No,

    /// <summary>The result depends on something that only the server knows, such as the members of a role.</summary>
    Unknown,
    Yes,
}

/// <summary>A TCP connection to a server.</summary>
/// <param name="Database">The database, or null for physical replication.</param>
/// <param name="Address">The client's address, or null for any address other than a loopback address.</param>
internal sealed record HbaClient(string User, string? Database, IPAddress? Address, bool UsesTls);

/// <summary>One line of <c>pg_hba.conf</c>. See "The pg_hba.conf File" in the PostgreSQL manual.</summary>
internal sealed partial class HbaRule
{
    private readonly string[] _fields;

    /// <summary>The client addresses, or null if the rule has a keyword or a host name instead.</summary>
    private readonly IPNetwork? _network;

    private HbaRule(string[] fields)
    {
        _fields = fields;
        var hasMask = fields.Length > 5 && IPAddress.TryParse(fields[4], out _);
        _network = ParseNetwork(fields.ElementAtOrDefault(3) ?? "", hasMask ? fields[4] : null);
        Method = fields.ElementAtOrDefault(hasMask ? 5 : 4) ?? "";
    }

    public string Method { get; }

    public bool RequiresTls => _fields[0] == "hostssl";

    /// <summary>The address, if the rule names exactly one.</summary>
    public IPAddress? SingleAddress =>
        _network is { BaseAddress: var address, PrefixLength: var bits } && bits == address.GetAddressBytes().Length * 8
            ? address
            : null;

    /// <summary>Parses the rules for TCP connections. An include directive becomes a rule of unknown effect.</summary>
    public static List<HbaRule> Parse(IEnumerable<string> lines) =>
        [
            .. lines
                .Select(line => Field().Matches(line).Select(match => match.Value).TakeWhile(field => field[0] != '#'))
                .Select(fields => fields.ToArray())
                .Where(fields => fields is [not "local", ..])
                .Select(fields => new HbaRule(fields)),
        ];

    public HbaMatch Match(HbaClient client)
    {
        if (_fields is not [var type, var databases, var users, var address, _, ..])
        {
            return HbaMatch.Unknown;
        }

        HbaMatch[] matches =
        [
            MatchType(type, client.UsesTls),
            SplitList(databases).Max(name => MatchDatabase(name, client)),
            SplitList(users).Max(name => name == "all" ? HbaMatch.Yes : MatchName(name, client.User)),
            MatchAddress(address, client.Address),
        ];
        return matches.Min();
    }

    private static HbaMatch MatchType(string type, bool usesTls) =>
        type switch
        {
            "host" or "hostnogssenc" => HbaMatch.Yes,
            "hostssl" => ToMatch(usesTls),
            "hostnossl" => ToMatch(!usesTls),
            _ => HbaMatch.Unknown,
        };

    private static HbaMatch MatchDatabase(string name, HbaClient client) =>
        (name, client.Database) switch
        {
            (['@', ..], _) => HbaMatch.Unknown,
            // Physical replication is matched only by its keyword, not by "all".
            ("replication", _) or (_, null) => ToMatch(name == "replication" && client.Database is null),
            ("all", _) => HbaMatch.Yes,
            ("sameuser", _) => ToMatch(client.Database == client.User),
            ("samerole" or "samegroup", _) => HbaMatch.Unknown,
            (_, { } database) => MatchName(name, database),
        };

    /// <summary>The prefixes mark a file of names, the members of a role, and a regular expression.</summary>
    private static HbaMatch MatchName(string pattern, string name) =>
        pattern.Trim('"') is ['@' or '+' or '/', ..] ? HbaMatch.Unknown : ToMatch(pattern.Trim('"') == name);

    private HbaMatch MatchAddress(string text, IPAddress? address)
    {
        if (_network is { } network && address is not null)
        {
            return ToMatch(network.Contains(address));
        }

        if (text == "all")
        {
            return HbaMatch.Yes;
        }

        var isLoopbackOnly = _network is { BaseAddress: var start } ? IPAddress.IsLoopback(start) : text == "localhost";
        var isRemoteClient = address is null || !IPAddress.IsLoopback(address);
        return isLoopbackOnly && isRemoteClient ? HbaMatch.No : HbaMatch.Unknown;
    }

    private static IPNetwork? ParseNetwork(string text, string? mask)
    {
        var parts = text.Trim('"').Split('/');
        if (!IPAddress.TryParse(parts[0], out var address))
        {
            return null;
        }

        var bytes = address.GetAddressBytes();
        var bits = mask is null ? -1 : IPAddress.Parse(mask).GetAddressBytes().Sum(part => byte.PopCount(part));
        if (parts is [_, var length] && byte.TryParse(length, out var parsed))
        {
            bits = parsed;
        }

        return bits >= 0 && bits <= bytes.Length * 8 ? new IPNetwork(address, bits) : null;
    }

    private static string[] SplitList(string field) => field.Split(',', StringSplitOptions.TrimEntries);

    private static HbaMatch ToMatch(bool matches) => matches ? HbaMatch.Yes : HbaMatch.No;

    /// <summary>Matches the start of a comment, or a field. A field continues after a comma, and in quotes.</summary>
    [GeneratedRegex("""#|(?:"[^"]*"|,\s*|[^\s",#])+""")]
    private static partial Regex Field();
}
