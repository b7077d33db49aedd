using System.Globalization;
using HaAgent.Build.Common;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Compilation;

/// <summary>Describes the commit that is checked out. A source archive has none.</summary>
internal static class Git
{
    /// <summary>Returns a text that changes whenever the version number does, or an empty string.</summary>
    public static Task<string> DescribeHeadAsync(CancellationToken cancellation) =>
        TryRunAsync(["describe", "--tags", "--long", "--always", "--match", "v[0-9]*"], cancellation);

    /// <summary>Returns the nearest release tag before this commit, or an empty string.</summary>
    public static Task<string> FindEarlierReleaseAsync(CancellationToken cancellation) =>
        TryRunAsync(["describe", "--tags", "--abbrev=0", "--match", "v[0-9]*", "HEAD^"], cancellation);

    /// <summary>Returns the time of the commit, or the current time if there is no commit.</summary>
    public static async Task<DateTimeOffset> GetCommitTimeAsync(CancellationToken cancellation)
    {
        var output = await TryRunAsync(["log", "-1", "--format=%ct"], cancellation);
        return long.TryParse(output, CultureInfo.InvariantCulture, out var seconds)
            ? DateTimeOffset.FromUnixTimeSeconds(seconds)
            : DateTimeOffset.UtcNow;
    }

    /// <summary>
    /// Returns the relative paths of the tracked files, and of the new files that git does not ignore. In a source
    /// archive, returns all files except build output and installed tools.
    /// </summary>
    public static async Task<IEnumerable<string>> ListFilesAsync(CancellationToken cancellation)
    {
        var output = await TryRunAsync(["ls-files", "-z", "--cached", "--others", "--exclude-standard"], cancellation);
        if (output.Length > 0)
        {
            return output.Split('\0').Where(file => File.Exists(Path.Join(Paths.Root, file)));
        }

        var directories = Directory.GetDirectories(Paths.Root).Select(Paths.ToRelative);
        var files = Paths.GetSourceFiles([.. directories.Except([".git", "artifacts", "node_modules"])]);
        return Directory.GetFiles(Paths.Root).Concat(files).Select(Paths.ToRelative);
    }

    private static async Task<string> TryRunAsync(string[] arguments, CancellationToken cancellation)
    {
        await using var scope = new ProcessScope();
        try
        {
            return (await scope.RunQuietlyAsync(new Invocation("git", arguments), cancellation)).Trim();
        }
        catch (BuildException)
        {
            return "";
        }
    }
}
