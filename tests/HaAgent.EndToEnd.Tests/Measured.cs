using System.Globalization;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests;

/// <summary>
/// Saves the measurements of the tests, which <c>build.sh</c> prints after the run, and the logs of failed tests.
/// </summary>
internal static class Measured
{
    private static readonly Lock Gate = new();

    private static readonly string Folder = Environment.GetEnvironmentVariable("HAAGENT_TEST_LOGS")
        is { Length: > 0 } named
        ? named
        : Path.Combine(AppContext.BaseDirectory, "logs");

    /// <summary>Records a measurement together with its limit or goal. The limit is not asserted.</summary>
    public static void Note(string what, TimeSpan value, string limit) =>
        Note(what, string.Create(CultureInfo.InvariantCulture, $"{value.TotalSeconds:0.000} s"), limit);

    public static void Note(string what, string value, string limit) =>
        Append("measured.txt", $"{what}: {value} (limit: {limit})");

    public static void Append(string file, string line)
    {
        lock (Gate)
        {
            Directory.CreateDirectory(Folder);
            File.AppendAllText(Path.Combine(Folder, file), line + '\n');
        }
    }

    /// <summary>Copies the log files of a cluster before its directory is deleted.</summary>
    public static void KeepLogs(TestCluster cluster)
    {
        var test = string.Concat((TestContext.Current.Test?.TestDisplayName ?? "test").Split('.')[^1].Take(100));
        var target = Directory.CreateDirectory(Path.Combine(Folder, test.Replace('/', '_'), cluster.Scope)).FullName;
        var logs = Directory.EnumerateFiles(cluster.Folder, "*.log", SearchOption.AllDirectories);

        // Skip empty files, because they may be named pipes and reading one would block.
        foreach (var log in logs.Where(file => new FileInfo(file).Length > 0))
        {
            var name = Path.GetRelativePath(cluster.Folder, log).Replace('/', '-');
            File.Copy(log, Path.Combine(target, name), overwrite: true);
        }
    }
}
