using System.Text;

namespace HaAgent.Core.Settings;

/// <summary>
/// Splits and quotes command lines as a POSIX shell does. Only white space, quotes and backslashes are special.
/// </summary>
public static class ShellWords
{
    /// <summary>Splits a command line into arguments.</summary>
    /// <exception cref="FormatException">
    /// The text has an unclosed quote, a trailing backslash or a NUL character.
    /// </exception>
    public static List<string> Split(string command)
    {
        ArgumentNullException.ThrowIfNull(command);
        if (command.Contains('\0', StringComparison.Ordinal))
        {
            throw new FormatException("an argument cannot contain a NUL character");
        }

        var words = new List<string>();
        var word = new StringBuilder();
        var inWord = false;
        for (var i = 0; i < command.Length; i++)
        {
            var c = command[i];
            if (char.IsWhiteSpace(c))
            {
                if (inWord)
                {
                    words.Add(word.ToString());
                    word.Clear();
                    inWord = false;
                }

                continue;
            }

            inWord = true;
            i = c switch
            {
                '\'' => TakeUntil(command, i, '\'', escapes: false, word),
                '"' => TakeUntil(command, i, '"', escapes: true, word),
                '\\' => TakeEscaped(command, i, word),
                _ => Take(c, i, word),
            };
        }

        if (inWord)
        {
            words.Add(word.ToString());
        }

        return words;
    }

    /// <summary>Quotes an argument for a POSIX shell, unless no character in it needs quoting.</summary>
    public static string Quote(string argument)
    {
        ArgumentNullException.ThrowIfNull(argument);
        if (argument.Length > 0 && argument.All(IsSafe))
        {
            return argument;
        }

        return $"'{argument.Replace("'", @"'\''", StringComparison.Ordinal)}'";
    }

    private static bool IsSafe(char c) =>
        char.IsAsciiLetterOrDigit(c) || "_@%+=:,./-".Contains(c, StringComparison.Ordinal);

    private static int Take(char c, int at, StringBuilder word)
    {
        word.Append(c);
        return at;
    }

    private static int TakeEscaped(string command, int at, StringBuilder word)
    {
        if (at + 1 == command.Length)
        {
            throw new FormatException("a backslash at the end escapes nothing");
        }

        word.Append(command[at + 1]);
        return at + 1;
    }

    private static int TakeUntil(string command, int at, char quote, bool escapes, StringBuilder word)
    {
        for (var i = at + 1; i < command.Length; i++)
        {
            if (command[i] == quote)
            {
                return i;
            }

            if (escapes && command[i] == '\\' && i + 1 < command.Length && command[i + 1] is '"' or '\\')
            {
                i++;
            }

            word.Append(command[i]);
        }

        throw new FormatException($"the quote {quote} is not closed");
    }
}
