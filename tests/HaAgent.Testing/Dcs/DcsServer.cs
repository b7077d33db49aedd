using HaAgent.Testing.Processes;

namespace HaAgent.Testing.Dcs;

/// <summary>One process of a DCS that a test can kill, suspend and restart.</summary>
/// <param name="directory">The working directory. The log file is beside it.</param>
/// <param name="ports">The leased ports, which are released on disposal. The first one is for clients.</param>
public abstract class DcsServer(string name, string directory, string scheme, string address, IReadOnlyList<int> ports)
    : IAsyncDisposable
{
    protected static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(60);

    private ChildProcess? _process;
    private bool _isFrozen;

    public string Name => name;

    public int ClientPort => ports[0];

    /// <summary>The client URL, such as <c>http://127.0.0.1:2379</c>.</summary>
    public string ClientUrl { get; } = BuildUrl(scheme, address, ports[0]);

    /// <summary>The client address as <c>host:port</c>. An IPv6 address is in brackets.</summary>
    public string Endpoint => new Uri(ClientUrl).Authority;

    public bool IsRunning => _process is { HasExited: false };

    /// <summary>Whether the process is running and not suspended.</summary>
    public bool IsResponsive => IsRunning && !_isFrozen;

    public string LogFile => directory + ".log";

    protected string WorkingDirectory => directory;

    protected string DataDirectory => Path.Combine(directory, "data");

    private ChildProcess RunningProcess =>
        _process is { HasExited: false } process
            ? process
            : throw new InvalidOperationException($"{Name} is not running.");

    /// <summary>Starts or restarts the process with its existing data. Does not wait for a Raft leader.</summary>
    public void Start()
    {
        _isFrozen = false;
        _process = ChildProcess.Start(BuildProcessSpec());
    }

    /// <summary>Waits until this process reports that the cluster has a leader and accepts writes.</summary>
    /// <exception cref="InvalidOperationException">
    /// The process has exited. The message contains its last output.
    /// </exception>
    public Task WaitUntilHealthyAsync() =>
        Eventually.HoldsAsync($"{Name} has a leader and accepts writes (log: {LogFile})", StartTimeout, () =>
            IsRunning
                ? IsHealthyAsync()
                : throw new InvalidOperationException($"{Name} has exited:\n{_process?.ReadOutputTail()}")
        );

    /// <summary>Sends SIGTERM and waits until the process has exited.</summary>
    public async Task StopAsync()
    {
        if (_process is { } process && process.Send(Signal.Terminate))
        {
            await process.WaitForExitAsync(StartTimeout);
        }

        await KillAsync();
    }

    /// <summary>Sends SIGKILL and waits until the process has exited.</summary>
    public async Task KillAsync()
    {
        if (_process is { } process)
        {
            _process = null;
            await process.DisposeAsync();
        }
    }

    /// <summary>
    /// Kills the process and deletes its data. The next start creates an empty member with the same name.
    /// </summary>
    public async Task WipeAsync()
    {
        await KillAsync();
        Directory.Delete(DataDirectory, recursive: true);
    }

    /// <summary>Sends SIGSTOP. The kernel still accepts connections, but the process does not respond.</summary>
    public void Freeze()
    {
        RunningProcess.Freeze();
        _isFrozen = true;
    }

    /// <summary>Sends SIGCONT.</summary>
    public void Thaw()
    {
        RunningProcess.Thaw();
        _isFrozen = false;
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        foreach (var port in ports)
        {
            Ports.Release(port);
        }

        GC.SuppressFinalize(this);
    }

    internal static string BuildUrl(string scheme, string address, int port) =>
        new UriBuilder(scheme, address, port).Uri.GetLeftPart(UriPartial.Authority);

    protected abstract ChildProcessSpec BuildProcessSpec();

    protected abstract Task<bool> IsHealthyAsync();
}
