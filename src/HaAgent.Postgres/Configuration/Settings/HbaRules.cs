using System.Net;
using System.Text.RegularExpressions;

namespace HaAgent.Postgres.Configuration.Settings;

/// <summary>Matches a login against the rules of <c>pg_hba.conf</c>, as far as that works without a server.</summary>
/// <remarks>A condition is null if it depends on something unknown, such as role membership or encryption.</remarks>
internal static partial class HbaRules
{
    /// <summary>Returns false only if the login is certain to be refused. The first matching rule applies.</summary>
    public static bool MayAccept(IEnumerable<string> lines, Login login) =>
        string.Join('\n', lines)
            .Replace("\\\n", " ", StringComparison.Ordinal)
            .Split('\n')
            .Select(rule => Evaluate(rule, login))
            .FirstOrDefault(verdict => verdict is not null)
        ?? false;

    /// <summary>Returns whether the first rule that may decide the login asks for no authentication.</summary>
    public static bool MayTrust(IEnumerable<string> lines, Login login) =>
        lines.FirstOrDefault(rule => Evaluate(rule, login) is not null) is { } first
        && GetFields(first).Skip(3).Contains("trust");

    public static bool IsLoopback(string host) =>
        host == "localhost"
        || (IPAddress.TryParse(host.Split('/')[0], out var address) && IPAddress.IsLoopback(address));

    /// <returns>True if the rule may accept the login, false if it is certain to reject it, otherwise null.</returns>
    private static bool? Evaluate(string rule, Login login)
    {
        var fields = GetFields(rule);
        if (fields is not [var type, var databases, var users, var address, ..])
        {
            return fields is ["include" or "include_if_exists" or "include_dir", ..] ? true : null;
        }

        // Each condition is null if it is unknown. The operator & then yields null, unless another one is false.
        var matches =
            MatchesDatabase(databases, login)
            & MatchesName(users, [login.User, "all"])
            & MatchesClient(type, address, login);
        if (fields[^1] == "reject")
        {
            return matches == true ? false : null;
        }

        return matches == false ? null : true;
    }

    private static string[] GetFields(string rule) =>
        [.. Field().Matches(rule).Select(match => match.Value).TakeWhile(field => field != "#")];

    private static bool? MatchesDatabase(string list, Login login)
    {
        if (login.Database is not { } database)
        {
            return MatchesName(list, ["replication"]);
        }

        string[] sameUser = login.User == database ? ["sameuser"] : [];
        return MatchesName(list, ["samerole", "samegroup"]) == true
            ? null
            : MatchesName(list, [database, "all", .. sameUser]);
    }

    /// <summary>The prefixes mark a file of names, the members of a role, and a regular expression.</summary>
    private static bool? MatchesName(string list, string[] names)
    {
        var items = Array.ConvertAll(list.Split(','), item => item.Trim().Trim('"'));
        return items.Any(item => item is ['@' or '+' or '/', ..]) ? null : items.Intersect(names).Any();
    }

    private static bool? MatchesClient(string type, string address, Login login)
    {
        var usesSocket = login.Host.StartsWith('/');
        if (usesSocket || type == "local")
        {
            return usesSocket && type == "local";
        }

        // The other types depend on the encryption of the connection.
        bool? matchesType = type == "host" ? true : null;
        return matchesType & (address == "all" ? true : MatchesNetwork(address, login));
    }

    private static bool? MatchesNetwork(string address, Login login)
    {
        bool? containsHost =
            IPNetwork.TryParse(address, out var network) && IPAddress.TryParse(login.Host, out var host)
                ? network.Contains(host)
                : null;
        if (!login.IsRemote || (containsHost == true && network.PrefixLength == 0))
        {
            return containsHost;
        }

        // Another member may connect from any network, for example through NAT.
        return IsLoopback(address) && !IsLoopback(login.Host) ? false : null;
    }

    /// <summary>Matches the start of a comment, or a field. A field continues after a comma, and in quotes.</summary>
    [GeneratedRegex("""#|(?:"[^"]*"|,\s*|[^\s",#])+""")]
    private static partial Regex Field();

    /// <param name="Database">Null for physical replication, which the keyword <c>all</c> does not match.</param>
    /// <param name="Host">The client's address or socket directory. For a remote login, this member's address.</param>
    public sealed record Login(string? Database, string User, string Host, bool IsRemote);
}
