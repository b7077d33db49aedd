namespace HaAgent.Configuration.Local;

/// <summary>Compares the spelling of keys.</summary>
internal static class KeySpelling
{
    private const int MinLengthForTwoTypos = 8;
    private const int MaxStackLength = 256;

    /// <summary>
    /// Returns the known key that the operator probably meant by <paramref name="key"/>; null if no known key is
    /// similar.
    /// </summary>
    public static string? FindIntendedKey(string key, IEnumerable<string> known)
    {
        var given = Normalize(StripValue(key));
        string? nearest = null;
        var shortest = int.MaxValue;
        foreach (var name in known)
        {
            if (CountTypos(given, Normalize(name)) is { } typos && typos < shortest)
            {
                (nearest, shortest) = (name, typos);
            }
        }

        return nearest;
    }

    /// <summary>
    /// Returns the part of the key before any colon or equals sign. In <c>{password:secret}</c>, which lacks a space
    /// after the colon, YAML parses the value as part of the key. That value must not be printed.
    /// </summary>
    public static string StripValue(string key) => key.Split([':', '='], 2)[0];

    /// <summary>Returns the letters and digits of the key, in lower case.</summary>
    /// <remarks>A file can have thousands of keys, each of which is compared with hundreds of names.</remarks>
    public static string Normalize(string key)
    {
        var letters = key.Length <= MaxStackLength ? stackalloc char[key.Length] : new char[key.Length];
        var count = 0;
        foreach (var c in key)
        {
            if (char.IsLetterOrDigit(c))
            {
                letters[count++] = char.ToLowerInvariant(c);
            }
        }

        return new(letters[..count]);
    }

    /// <summary>Returns null if the texts differ in more than a typing mistake or two.</summary>
    private static int? CountTypos(string given, string known)
    {
        var maxTypos = known.Length < MinLengthForTwoTypos ? 1 : 2;
        if (Math.Abs(given.Length - known.Length) > maxTypos)
        {
            return null;
        }

        var typos = GetEditDistance(given, known);
        return typos <= maxTypos ? typos : null;
    }

    /// <summary>Returns the Damerau-Levenshtein distance (optimal string alignment).</summary>
    private static int GetEditDistance(string a, string b)
    {
        var cost = new int[a.Length + 1][];
        for (var i = 0; i <= a.Length; i++)
        {
            cost[i] = new int[b.Length + 1];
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
