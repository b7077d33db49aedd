using System.Diagnostics;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.Guard.Tests.Support;

/// <summary>
/// Starts processes that look like PostgreSQL in <c>/proc</c>, using a copy of <c>/bin/sh</c> named <c>postgres</c>.
/// </summary>
internal sealed class FakePostgresProcesses : IDisposable
{
    private readonly TempDirectory _directory = TempDirectory.Create("fake");
    private readonly List<Process> _processes = [];

    public FakePostgresProcesses(string name = "data")
    {
        DataDirectory = Directory.CreateDirectory(Path.Join(_directory.Path, name)).FullName;
        Directory.CreateDirectory(Path.Join(_directory.Path, "bin"));
        TestExecutable.Copy("/bin/sh", Binary);
    }

    public string DataDirectory { get; }

    public string Binary => Path.Join(_directory.Path, "bin", "postgres");

    /// <summary>The number of started processes that are still running.</summary>
    public int RunningCount => _processes.Count(process => !process.HasExited);

    /// <summary>Starts a server that exits on SIGQUIT.</summary>
    public Process Start()
    {
        // If the tests are a background job of a shell, their children inherit that SIGQUIT is ignored.
        var process = Run("env", DataDirectory, "--default-signal=QUIT", Binary, "-c", "read _");
        var commandLine = $"/proc/{process.Id}/cmdline";
        Assert.True(SpinWait.SpinUntil(HasStarted, TimeSpan.FromSeconds(30)), "The server did not start.");
        return process;

        bool HasStarted() => File.ReadAllText(commandLine).StartsWith(Binary, StringComparison.Ordinal);
    }

    /// <summary>Starts a server that ignores SIGQUIT, SIGINT and SIGTERM.</summary>
    public Process StartIgnoringSignals() => Run(Binary, DataDirectory, "-c", "trap '' QUIT INT TERM; read _");

    public Process Run(string executable, string workingDirectory, params string[] arguments)
    {
        var start = new ProcessStartInfo(executable, arguments)
        {
            WorkingDirectory = workingDirectory,
            RedirectStandardInput = true, // keeps the shell blocked in "read"
            UseShellExecute = false,
        };
        var process = Process.Start(start) ?? throw new InvalidOperationException(executable);
        _processes.Add(process);
        return process;
    }

    public void Dispose()
    {
        foreach (var process in _processes)
        {
            process.Kill();
            process.WaitForExit();
            process.Dispose();
        }

        _directory.Dispose();
    }
}
