using System.Text.Json.Nodes;
using HaAgent.Core.Formats;

namespace HaAgent.Configuration.Options;

/// <summary>Detects unknown keys that are probably misspelled security settings.</summary>
/// <remarks>
/// Unknown keys cannot all be rejected, because Patroni ignores them and existing files contain some. But ignoring
/// <c>cacrt</c> or <c>ssl_mode</c> would silently disable certificate verification.
/// </remarks>
internal static class KeySpelling
{
    private const int MinLengthForTwoTypos = 8;

    private static readonly string[] SecurityTerms =
    [
        "ssl",
        "tls",
        "cert",
        "cafile",
        "capath",
        "passw",
        "verify",
        "secure",
        "auth",
        "scheme",
    ];

    /// <summary>
    /// libpq options that look like security settings, but can be ignored without weakening security.
    /// </summary>
    private static readonly string[] Harmless = ["sslcompression", "sslsni"];

    /// <summary>
    /// Returns the known key that the operator probably meant by <paramref name="key"/>; null if no known key is
    /// similar.
    /// </summary>
    public static string? FindIntendedKey(string key, IEnumerable<string> known)
    {
        var given = Normalize(StripValue(key));
        return known
            .Where(name => IsNear(given, Normalize(name)))
            .MinBy(name => GetEditDistance(given, Normalize(name)));
    }

    /// <summary>
    /// Returns whether the key is unknown, has a value, and resembles a known key or a security setting. Ignoring such
    /// a key could weaken security.
    /// </summary>
    /// <param name="extraTerms">Additional lower-case terms that mark a security setting.</param>
    public static bool IsSuspicious(string key, JsonNode? value, string[] known, params string[] extraTerms)
    {
        var hasValue = PythonTruth.IsTruthy(value) || StripValue(key) != key;
        return hasValue
            && !known.Contains(key)
            && (FindIntendedKey(key, known) is not null || LooksLikeSecuritySetting(key, extraTerms));
    }

    /// <summary>Returns whether the key contains a security-related term.</summary>
    /// <param name="extraTerms">Additional lower-case terms to search for.</param>
    public static bool LooksLikeSecuritySetting(string key, params string[] extraTerms)
    {
        var name = Normalize(StripValue(key));
        return !Harmless.Contains(name)
            && SecurityTerms.Concat(extraTerms).Any(term => name.Contains(term, StringComparison.Ordinal));
    }

    /// <summary>
    /// Returns the part of the key before any colon or equals sign. In <c>{password:secret}</c>, which lacks a space
    /// after the colon, YAML parses the value as part of the key. That value must not be printed.
    /// </summary>
    public static string StripValue(string key) => key.Split([':', '='], 2)[0];

    private static string Normalize(string key) => string.Concat(key.Where(char.IsLetterOrDigit)).ToLowerInvariant();

    private static bool IsNear(string given, string known)
    {
        var maxTypos = known.Length < MinLengthForTwoTypos ? 1 : 2;
        return Math.Abs(given.Length - known.Length) <= maxTypos && GetEditDistance(given, known) <= maxTypos;
    }

    /// <summary>Returns the Damerau-Levenshtein distance (optimal string alignment).</summary>
    private static int GetEditDistance(string a, string b)
    {
        var cost = Enumerable.Range(0, a.Length + 1).Select(_ => new int[b.Length + 1]).ToArray();
        for (var i = 0; i <= a.Length; i++)
        {
            for (var j = 0; j <= b.Length; j++)
            {
                if (i == 0 || j == 0)
                {
                    cost[i][j] = i + j;
                    continue;
                }

                var substitution = cost[i - 1][j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
                cost[i][j] = Math.Min(substitution, Math.Min(cost[i - 1][j], cost[i][j - 1]) + 1);
                var isSwap = i > 1 && j > 1 && (a[i - 1], a[i - 2]) == (b[j - 2], b[j - 1]);
                if (isSwap)
                {
                    cost[i][j] = Math.Min(cost[i][j], cost[i - 2][j - 2] + 1);
                }
            }
        }

        return cost[a.Length][b.Length];
    }
}
