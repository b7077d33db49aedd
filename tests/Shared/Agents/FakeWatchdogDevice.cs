using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.Shared.Agents;

/// <summary>A named pipe that stands in for a watchdog device.</summary>
internal sealed class FakeWatchdogDevice : IDisposable
{
    private readonly TempDirectory _directory = TempDirectory.Create("watchdog");
    private readonly Fifo _pipe;

    public FakeWatchdogDevice()
    {
        Path = _directory.GetFilePath("watchdog");
        Fifo.Create(Path);
        _pipe = Fifo.OpenForReading(Path);
    }

    public string Path { get; }

    /// <summary>
    /// Returns the commands that the device has received since the last call. The line <c>Ctimeout=24</c> sets the
    /// timeout, <c>1</c> is a keepalive, and <c>V</c> stops the device.
    /// </summary>
    public string ReadCommands() => _pipe.ReadAll();

    public void Dispose()
    {
        _pipe.Dispose();
        _directory.Dispose();
    }
}
