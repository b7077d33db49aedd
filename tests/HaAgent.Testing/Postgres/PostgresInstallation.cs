using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using HaAgent.Testing.Processes;

namespace HaAgent.Testing.Postgres;

/// <summary>The PostgreSQL installation that the tests, the demo and the benchmark use.</summary>
/// <remarks>Each property throws <see cref="MissingPackageException"/> if no supported server is installed.</remarks>
public static partial class PostgresInstallation
{
    private const string DebianRoot = "/usr/lib/postgresql";
    private const int OldestSupported = 13;
    private const int NewestSupported = 19;

    private static readonly Lazy<int> MajorVersion = new(ReadMajorVersion);

    static PostgresInstallation() => AppDomain.CurrentDomain.ProcessExit += (_, _) => LeakedSharedMemory.Remove();

    /// <summary>
    /// The directory of the executables: <c>HAAGENT_TEST_PG_BIN</c> if set, and otherwise that of the newest supported
    /// version.
    /// </summary>
    public static string BinDirectory =>
        Environment.GetEnvironmentVariable("HAAGENT_TEST_PG_BIN")
        ?? FindNewest(DebianRoot)
        ?? throw new MissingPackageException(
            $"A PostgreSQL server of version {OldestSupported} to {NewestSupported}",
            "postgresql"
        );

    /// <summary>Whether the installation is a Debian package, and therefore includes <c>pg_createcluster</c>.</summary>
    public static bool IsDebianPackage => BinDirectory.StartsWith(DebianRoot + "/", StringComparison.Ordinal);

    public static int Major => MajorVersion.Value;

    /// <summary>Returns <c>root/MAJOR/bin</c> for the newest supported version that has a server, or null.</summary>
    /// <remarks>
    /// A client package creates the same directory, so this looks for the <c>postgres</c> executable.
    /// </remarks>
    public static string? FindNewest(string root) =>
        Enumerable
            .Range(OldestSupported, NewestSupported - OldestSupported + 1)
            .Select(major => Path.Join(root, $"{major}", "bin"))
            .LastOrDefault(directory => File.Exists(Path.Join(directory, "postgres")));

    /// <summary>Copies the server's executable to a new directory below the given one, and returns its path.</summary>
    /// <remarks>The server finds its libraries and its other files by their paths relative to the executable.</remarks>
    public static string CopyServer(string directory, string name = "postgres")
    {
        var copy = Path.Join(directory, "programs");
        Directory.CreateDirectory(Path.Join(copy, "bin"));
        Directory.CreateSymbolicLink(Path.Join(copy, "lib"), Path.Join(BinDirectory, "../lib"));
        Directory.CreateSymbolicLink(Path.Join(copy, "share"), Path.Join(BinDirectory, "../share"));
        var executable = Path.Join(copy, "bin", name);
        TestExecutable.Copy(Path.Join(BinDirectory, "postgres"), executable);
        return executable;
    }

    private static int ReadMajorVersion()
    {
        var start = new ProcessStartInfo(Path.Join(BinDirectory, "postgres"), ["--version"])
        {
            RedirectStandardOutput = true,
        };
        using var postgres = Process.Start(start)!;
        return int.Parse(FirstNumber().Match(postgres.StandardOutput.ReadToEnd()).Value, CultureInfo.InvariantCulture);
    }

    [GeneratedRegex(@"\d+")]
    private static partial Regex FirstNumber();
}
