using System.Text.RegularExpressions;

namespace HaAgent.Build.Processes;

/// <summary>A mounted file system. See <c>/proc/pid/mounts</c> in proc(5).</summary>
internal sealed partial record Mount(string Path, bool AllowsExecution)
{
    public static IReadOnlyList<Mount> ReadAll() => [.. File.ReadAllLines("/proc/self/mounts").Select(Parse)];

    public static Mount Parse(string line)
    {
        var fields = line.Split(' ');
        var path = OctalEscape().Replace(fields[1], match => $"{(char)Convert.ToInt32(match.Value[1..], 8)}");
        return new Mount(path, AllowsExecution: !fields[3].Split(',').Contains("noexec"));
    }

    [GeneratedRegex(@"\\[0-7]{3}")]
    private static partial Regex OctalEscape();
}
