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
