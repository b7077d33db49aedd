using System.Diagnostics;
using HaAgent.Testing;

namespace HaAgent.Guard.Tests;

/// <summary>
/// Starts processes that look like PostgreSQL in <c>/proc</c>, using a copy of <c>/bin/sh</c> named <c>postgres</c>.
/// </summary>
internal sealed class FakeServer : IDisposable
{
    private readonly TempFolder _folder = TempFolder.Create("fake");
    private readonly List<Process> _processes = [];

    public FakeServer(string name = "data")
    {
        DataDirectory = Directory.CreateDirectory(Path.Join(_folder.Path, name)).FullName;
        Directory.CreateDirectory(Path.Join(_folder.Path, "bin"));
        File.Copy("/bin/sh", Binary);
        File.SetUnixFileMode(Binary, UnixFileMode.UserRead | UnixFileMode.UserExecute);
    }

    public string DataDirectory { get; }

    public string Binary => Path.Join(_folder.Path, "bin", "postgres");

    /// <summary>The number of started processes that are still running.</summary>
    public int Alive => _processes.Count(process => !process.HasExited);

    /// <summary>Starts a server that exits on SIGQUIT.</summary>
    public Process Start() => Run(Binary, DataDirectory, "-c", "read _");

    /// <summary>Starts a server that ignores SIGQUIT, SIGINT and SIGTERM.</summary>
    public Process StartStubborn() => Run(Binary, DataDirectory, "-c", "trap '' QUIT INT TERM; read _");

    public Process Run(string program, string workingDirectory, params string[] words)
    {
        var start = new ProcessStartInfo(program, words)
        {
            WorkingDirectory = workingDirectory,
            RedirectStandardInput = true, // keeps the shell blocked in "read"
            UseShellExecute = false,
        };
        var process = Process.Start(start) ?? throw new InvalidOperationException(program);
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

        _folder.Dispose();
    }
}
