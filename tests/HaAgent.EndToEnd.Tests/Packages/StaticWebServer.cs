using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Packages;

/// <summary>Serves a temporary directory on the loopback interface.</summary>
internal sealed class StaticWebServer : IAsyncDisposable
{
    private readonly TempDirectory _directory = TempDirectory.Create("web");
    private ChildProcess? _process;

    public int Port { get; } = Ports.Lease();

    public string Address => $"http://127.0.0.1:{Port}";

    public string Root => _directory.Path;

    public async Task StartAsync()
    {
        string[] arguments = ["-u", "-m", "http.server", "--bind=127.0.0.1", $"--directory={Root}", $"{Port}"];
        var log = _directory.GetFilePath("server.log");
        _process = ChildProcess.Start(new("python3", arguments) { LogFile = log, Unprivileged = false });
        await Eventually.HoldsAsync("the web server listens", TimeSpan.FromMinutes(1), () =>
            _process.ReadOutputTail().Contains("Serving HTTP", StringComparison.Ordinal)
        );
    }

    public async ValueTask DisposeAsync()
    {
        if (_process is not null)
        {
            await _process.DisposeAsync();
        }

        Ports.Release(Port);
        _directory.Dispose();
    }
}
