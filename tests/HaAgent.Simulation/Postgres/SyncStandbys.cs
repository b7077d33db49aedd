using System.Globalization;
using System.Text;
using HaAgent.Core.Model;

namespace HaAgent.Simulation.Postgres;

/// <summary>
/// A parsed <c>synchronous_standby_names</c>. It has its own parser, so that it verifies what the agent writes.
/// </summary>
/// <param name="Any">True for <c>ANY</c>, false for <c>FIRST</c>.</param>
/// <param name="Names">The standby names. As in PostgreSQL, they are compared case-insensitively.</param>
internal sealed record SyncStandbys(bool Any, int Needed, IReadOnlyList<string> Names)
{
    public static readonly SyncStandbys None = new(Any: false, 0, []);

    /// <summary>
    /// Parses <c>a</c>, <c>a, b</c>, <c>2 (a, b)</c>, <c>FIRST 2 (a, b)</c>, <c>ANY 1 (a, "b-1")</c> or an empty
    /// string.
    /// </summary>
    public static SyncStandbys Parse(string text)
    {
        var words = Words(text);
        if (words.Count == 0)
        {
            return None;
        }

        var open = words.IndexOf("(");
        var list = open < 0 ? words : words[(open + 1)..^1];
        return new(
            open == 2 && words[0].Equals("any", StringComparison.OrdinalIgnoreCase),
            open < 0 ? 1 : int.Parse(words[open - 1], CultureInfo.InvariantCulture),
            [.. list.Where(word => word != ",").Select(word => word.StartsWith('"') ? word[1..] : word)]
        );
    }

    /// <summary>Returns the one-based position of a standby in the list, or 0 if it is not listed.</summary>
    public int Priority(string name)
    {
        for (var i = 0; i < Names.Count; i++)
        {
            if (Names[i] == "*" || string.Equals(Names[i], name, StringComparison.OrdinalIgnoreCase))
            {
                return i + 1;
            }
        }

        return 0;
    }

    /// <summary>
    /// Returns the number of standbys that have flushed an LSN, or null if the walsender <paramref name="by"/> would
    /// not release the commit yet.
    /// </summary>
    /// <remarks>
    /// As in <c>SyncRepGetSyncRecPtr</c>, a walsender uses its own configuration together with the priorities that the
    /// other walsenders have published.
    /// </remarks>
    public int? Count(IReadOnlyList<WalStream> streams, WalStream by, Lsn lsn)
    {
        if (!Counts(streams, by))
        {
            return null;
        }

        var have = 0;
        foreach (var stream in streams)
        {
            have += stream.Flushed >= lsn && Counts(streams, stream) ? 1 : 0;
        }

        return have >= Needed ? have : null;
    }

    /// <summary>Returns the value of <c>pg_stat_replication.sync_state</c>.</summary>
    public string State(IReadOnlyList<WalStream> streams, WalStream of)
    {
        if (of.Priority == 0 || Needed == 0)
        {
            return "async";
        }

        if (Any)
        {
            return "quorum";
        }

        return Counts(streams, of) ? "sync" : "potential";
    }

    /// <summary>With <c>FIRST</c>, only the streaming standbys with the highest priorities are synchronous.</summary>
    private bool Counts(IReadOnlyList<WalStream> streams, WalStream of)
    {
        if (of.Priority == 0 || !of.IsStreaming)
        {
            return false;
        }

        var (before, isAfter) = (0, false);
        foreach (var stream in streams)
        {
            isAfter |= stream == of;
            var isCandidate = stream != of && stream.IsStreaming && stream.Priority > 0;
            var isPreferred = stream.Priority < of.Priority || (stream.Priority == of.Priority && !isAfter);
            before += isCandidate && isPreferred ? 1 : 0;
        }

        return Any || before < Needed;
    }

    /// <summary>
    /// Splits the text into tokens. A quoted name keeps its opening quote, so that it cannot be mistaken for
    /// punctuation.
    /// </summary>
    private static List<string> Words(string text)
    {
        var words = new List<string>();
        var word = new StringBuilder();
        for (var i = 0; i < text.Length; i++)
        {
            if (text[i] == '"')
            {
                word.Append('"');
                for (i++; text[i] != '"' || (i + 1 < text.Length && text[i + 1] == '"'); i++)
                {
                    word.Append(text[i]);
                    i += text[i] == '"' ? 1 : 0;
                }
            }
            else if (char.IsLetterOrDigit(text[i]) || text[i] is '_' or '$')
            {
                word.Append(text[i]);
                continue;
            }

            End();
            if (text[i] is '(' or ')' or ',' or '*')
            {
                words.Add(text[i].ToString());
            }
        }

        End();
        return words;

        void End()
        {
            if (word.Length > 0)
            {
                words.Add(word.ToString());
                word.Clear();
            }
        }
    }
}
