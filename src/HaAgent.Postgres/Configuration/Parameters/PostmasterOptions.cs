using HaAgent.Platform.FileSystem;

namespace HaAgent.Postgres.Configuration.Parameters;

/// <summary>Reads the command line of the last start from <c>postmaster.opts</c>.</summary>
internal static class PostmasterOptions
{
    /// <summary>Returns whether the server is running or has crashed.</summary>
    public static bool AreInUse(string dataDirectory) =>
        UnixFileSystem.Exists(Path.Combine(dataDirectory, "postmaster.pid"));

    /// <summary>Returns the parameters that the arguments set, in order. A missing file counts as empty.</summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">Permission to read the file was denied.</exception>
    public static List<ConfSetting> Read(string dataDirectory)
    {
        var path = Path.Combine(dataDirectory, "postmaster.opts");
        var arguments = new Queue<string>(UnixFileSystem.Exists(path) ? Split(File.ReadAllText(path)) : []);
        var settings = new List<ConfSetting>();
        while (arguments.TryDequeue(out var argument))
        {
            foreach (var assignment in argument.StartsWith('-') ? GetAssignments(argument, arguments) : [])
            {
                if (assignment.Split('=', 2) is [var name, var value])
                {
                    settings.Add(new(name.Replace('-', '_').ToLowerInvariant(), value, path, Line: 1));
                }
            }
        }

        return settings;
    }

    /// <summary>Returns the arguments in the content of the file.</summary>
    /// <remarks>PostgreSQL writes the program unquoted, then each argument in double quotes without escaping.</remarks>
    public static string[] Split(string content)
    {
        var start = content.IndexOf(" \"-", StringComparison.Ordinal);
        var end = content.LastIndexOf('"');
        return start < 0 || end < start + 2 ? [] : content[(start + 2)..end].Split("\" \"");
    }

    /// <summary>Translates one argument, in which several flags can precede an option, to <c>name=value</c>.</summary>
    private static IEnumerable<string> GetAssignments(string argument, Queue<string> following)
    {
        const string OptionsWithValue = "BCcDdfhkNprStW-";
        for (var i = 1; i < argument.Length; i++)
        {
            var option = argument[i];
            if (OptionsWithValue.Contains(option, StringComparison.Ordinal))
            {
                var value = argument[(i + 1)..];
                yield return Translate(option, value.Length == 0 && following.Count > 0 ? following.Dequeue() : value);
                yield break;
            }

            yield return Translate(option, "");
        }
    }

    private static string Translate(char option, string value) =>
        option switch
        {
            'c' or '-' => value,
            'B' => $"shared_buffers={value}",
            'N' => $"max_connections={value}",
            'S' => $"work_mem={value}",
            'k' => $"unix_socket_directories={value}",
            'e' => "datestyle=euro",
            'F' => "fsync=off",
            'l' => "ssl=on",
            _ => "",
        };
}
