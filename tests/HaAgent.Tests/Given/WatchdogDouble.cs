using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.Tests.Given;

/// <summary>A named pipe that stands in for a watchdog device.</summary>
internal sealed class WatchdogDouble : IDisposable
{
    private readonly TempFolder _folder = TempFolder.Create("watchdog");
    private readonly Fifo _pipe;

    public WatchdogDouble()
    {
        Path = _folder.File("watchdog");
        Fifo.Create(Path);
        _pipe = Fifo.OpenForReading(Path);
    }

    public string Path { get; }

    /// <summary>
    /// Returns the commands since the last call: <c>Ctimeout=24</c> and a line break sets the timeout, <c>1</c> is a
    /// keepalive, and <c>V</c> stops the device.
    /// </summary>
    public string Told() => _pipe.ReadAll();

    public void Dispose()
    {
        _pipe.Dispose();
        _folder.Dispose();
    }
}
