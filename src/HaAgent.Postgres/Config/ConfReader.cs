using System.Text;
using System.Text.RegularExpressions;

namespace HaAgent.Postgres.Config;

/// <summary>A line of a configuration file that sets something, and where it stands.</summary>
/// <param name="Name">In lower case, as PostgreSQL understands it.</param>
internal sealed record ConfSetting(string Name, string Value, string File, int Line)
{
    /// <summary>For the operator: which file and line to look at.</summary>
    public string Place => string.Create(System.Globalization.CultureInfo.InvariantCulture, $"{File}, line {Line},");
}

/// <summary>Reads <c>postgresql.conf</c> and the files that it includes, as PostgreSQL does (<c>guc-file.l</c>).</summary>
/// <remarks>
/// A running server shows the same in <c>pg_file_settings</c>. <c>postgres -C</c> shows one value per call, without file and line. But these
/// values must be known before a start, and quickly.
/// </remarks>
internal static partial class ConfReader
{
    private const long MaxBytes = 64 << 20;
    private const int Deepest = 10;

    /// <summary>All settings in the order in which they count: the last of a name is in force. Includes are among them.</summary>
    /// <returns>Nothing for a file that is not there.</returns>
    /// <exception cref="IOException">A file cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">A file may not be read.</exception>
    public static List<ConfSetting> Read(string path)
    {
        var found = new List<ConfSetting>();
        Read(path, found, depth: 0);
        return found;
    }

    /// <summary>The setting of this name that is in force; null: the files do not set it.</summary>
    public static ConfSetting? InForce(this IEnumerable<ConfSetting> settings, string name) =>
        settings.LastOrDefault(setting => setting.Name == name);

    /// <summary>The files or folders that an include names and that are not there, so that PostgreSQL would not start.</summary>
    public static bool IsBrokenInclude(this ConfSetting setting) =>
        setting.Name switch
        {
            "include" => !File.Exists(Target(setting)),
            "include_dir" => !Directory.Exists(Target(setting)),
            _ => false,
        };

    /// <summary>An include's path is relative to the file that it stands in.</summary>
    public static string Target(ConfSetting include) =>
        Path.GetFullPath(include.Value, Path.GetDirectoryName(include.File)!); // the file's path is absolute

    /// <summary>The settings of one file, without those of the files that it includes.</summary>
    public static IEnumerable<ConfSetting> Parse(string path, string content) =>
        content
            .Split('\n')
            .Select((line, index) => (Match: Setting().Match(line), Number: index + 1))
            .Where(line => line.Match.Success)
            .Select(line => new ConfSetting(
                Name(line.Match.Groups["name"].Value),
                Unquoted(line.Match.Groups["value"].Value),
                path,
                line.Number
            ));

    /// <summary>
    /// Upper and lower case are the same, except for this one name, because PostgreSQL looks for it before it knows its parameters.
    /// </summary>
    private static string Name(string written) =>
        written.ToLowerInvariant() is var name && name == "data_directory" ? written : name;

    private static void Read(string path, List<ConfSetting> found, int depth)
    {
        if (depth > Deepest || !File.Exists(path))
        {
            return;
        }

        // FIFOs and devices have length zero, and reading them might never end.
        var length = new FileInfo(UnixFile.Canonical(path) ?? path).Length;
        if (length > MaxBytes)
        {
            throw new IOException($"{path} is larger than 64 MB, so it is not a configuration file");
        }

        foreach (var setting in Parse(path, length == 0 ? "" : File.ReadAllText(path)))
        {
            found.Add(setting);
            foreach (var included in Included(setting))
            {
                Read(included, found, depth + 1);
            }
        }
    }

    private static IEnumerable<string> Included(ConfSetting setting) =>
        setting.Name switch
        {
            "include" or "include_if_exists" => [Target(setting)],
            "include_dir" when Directory.Exists(Target(setting)) => Directory
                .EnumerateFiles(Target(setting))
                .Where(file =>
                    file.EndsWith(".conf", StringComparison.Ordinal) && !Path.GetFileName(file).StartsWith('.')
                )
                .Order(StringComparer.Ordinal),
            _ => [],
        };

    private static string Unquoted(string value)
    {
        if (!value.StartsWith('\''))
        {
            return value;
        }

        var text = new StringBuilder();
        for (var i = 1; i < value.Length - 1; i++)
        {
            // A quote is doubled. After a backslash comes a letter for a line break and the like, an octal number, or the character itself.
            if (value[i] == '\\' && Octal().Match(value, i + 1) is { Success: true } octal)
            {
                text.Append((char)Convert.ToInt32(octal.Value, 8));
                i += octal.Length;
            }
            else if (value[i] is '\\')
            {
                text.Append(
                    value[++i] switch
                    {
                        'n' => '\n',
                        'r' => '\r',
                        't' => '\t',
                        'b' => '\b',
                        'f' => '\f',
                        var other => other,
                    }
                );
            }
            else
            {
                i += value[i] == '\'' ? 1 : 0;
                text.Append(value[i]);
            }
        }

        return text.ToString();
    }

    [GeneratedRegex(
        @"^\s*(?<name>[A-Za-z_\u0080-\uffff][\w$.]*)(?![\w$.])\s*=?\s*(?<value>'(?:[^'\\]|\\.|'')*'|[^\s#'=]+)\s*(?:#.*)?$"
    )]
    private static partial Regex Setting();

    [GeneratedRegex(@"\G[0-7]{1,3}")]
    private static partial Regex Octal();
}
