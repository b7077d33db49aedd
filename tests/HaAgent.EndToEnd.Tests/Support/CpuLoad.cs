using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Support;

/// <summary>Saturates the machine with two busy loops for each CPU, until this object is disposed.</summary>
internal sealed class CpuLoad : IAsyncDisposable
{
    private readonly List<ChildProcess> _loops;

    private CpuLoad(List<ChildProcess> loops) => _loops = loops;

    public static CpuLoad Start(string logDirectory) =>
        new([.. Enumerable.Range(0, 2 * Environment.ProcessorCount).Select(index => StartLoop(logDirectory, index))]);

    public void AssertActive() => Assert.All(_loops, loop => Assert.False(loop.HasExited));

    public async ValueTask DisposeAsync()
    {
        foreach (var loop in _loops)
        {
            await loop.DisposeAsync();
        }
    }

    private static ChildProcess StartLoop(string logDirectory, int index) =>
        ChildProcess.Start(
            new ChildProcessSpec("/bin/sh", ["-c", "while :; do :; done"])
            {
                LogFile = Path.Combine(logDirectory, $"busy{index}.log"),
            }
        );
}
