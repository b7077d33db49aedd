using System.Globalization;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Support;

/// <summary>
/// Saves the logs of failed tests and the measurements of all tests. <c>build.sh soak</c> prints the measurements after
/// the run.
/// </summary>
internal static class TestArtifacts
{
    private static readonly Lock FileLock = new();

    private static readonly string OutputDirectory = Environment.GetEnvironmentVariable("HAAGENT_TEST_LOGS")
        is { Length: > 0 } configured
        ? configured
        : Path.Combine(AppContext.BaseDirectory, "logs");

    /// <summary>Records a measurement for information. A bound that must hold needs an assertion.</summary>
    /// <param name="goal">The value to expect on an idle machine, or "none".</param>
    public static void RecordMeasurement(string label, TimeSpan value, string goal) =>
        RecordMeasurement(label, string.Create(CultureInfo.InvariantCulture, $"{value.TotalSeconds:0.000} s"), goal);

    public static void RecordMeasurement(string label, string value, string goal) =>
        AppendLine("measured.txt", $"{label}: {value} (goal: {goal})");

    public static void AppendLine(string file, string line)
    {
        lock (FileLock)
        {
            File.AppendAllText(GetPath(file), line + '\n');
        }
    }

    /// <summary>Returns the path at which to save a file, and creates its directory.</summary>
    public static string GetPath(string file) =>
        Path.Combine(Directory.CreateDirectory(OutputDirectory).FullName, file);

    /// <summary>Copies the log files of a cluster before its directory is deleted.</summary>
    public static void SaveLogs(TestCluster cluster) =>
        SaveLogs(cluster.Scope, cluster.RootDirectory, SearchOption.AllDirectories);

    /// <summary>Copies the log files in <paramref name="source"/> to a directory with the given name.</summary>
    public static void SaveLogs(string label, string source, SearchOption search)
    {
        var test = string.Concat((TestContext.Current.Test?.TestDisplayName ?? "test").Split('.')[^1].Take(100));
        var target = Directory.CreateDirectory(Path.Combine(OutputDirectory, test.Replace('/', '_'), label)).FullName;
        var logs = Directory.EnumerateFiles(source, "*.log", search);

        // Skip empty files, because they may be named pipes and reading one would block.
        foreach (var log in logs.Where(file => new FileInfo(file).Length > 0))
        {
            var name = Path.GetRelativePath(source, log).Replace('/', '-');
            File.Copy(log, Path.Combine(target, name), overwrite: true);
        }
    }
}
