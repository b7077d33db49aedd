using System.Globalization;
using System.Text;
using HaAgent.Core.Model;

namespace HaAgent.Simulation.Postgres;

/// <summary><c>synchronous_standby_names</c>: whose flush a commit waits for. Read here anew: so it checks what the product writes.</summary>
/// <param name="Names">Compared without regard to case, as PostgreSQL does.</param>
internal sealed record SyncStandbys(bool Any, int Needed, IReadOnlyList<string> Names)
{
    public static readonly SyncStandbys None = new(Any: false, 0, []);

    /// <summary>Reads <c>a</c>, <c>a, b</c>, <c>2 (a, b)</c>, <c>FIRST 2 (a, b)</c>, <c>ANY 1 (a, "b-1")</c> or nothing.</summary>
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

    /// <summary>1 for the first of the list; 0 for one that is not listed, or when nobody is.</summary>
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

    /// <summary>How many standbys have flushed a position, if one walsender finds that enough to release a commit; null: it does not.</summary>
    /// <remarks>It knows its own rule, and of the others the priority that each has found for itself (<c>SyncRepGetSyncRecPtr</c>).</remarks>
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

    /// <summary>As <c>pg_stat_replication</c> tells it.</summary>
    public string State(IReadOnlyList<WalStream> streams, WalStream of) =>
        of.Priority == 0 || Needed == 0 ? "async"
        : Any ? "quorum"
        : Counts(streams, of) ? "sync"
        : "potential";

    /// <summary>With FIRST the best of those who stream count, and no others.</summary>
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
            before +=
                stream != of
                && stream.IsStreaming
                && stream.Priority > 0
                && (stream.Priority < of.Priority || (stream.Priority == of.Priority && !isAfter))
                    ? 1
                    : 0;
        }

        return Any || before < Needed;
    }

    /// <summary>Names in quotes come without the second one, so that they differ from what stands between them.</summary>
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
