namespace HaAgent.Testing;

/// <summary>A server that a fixture starts once for several tests.</summary>
/// <remarks>
/// xUnit.net fails every test of a fixture whose initialization throws. This class keeps the exception until a test
/// reads <see cref="Value"/>, so that a <see cref="MissingPackageException"/> skips that test.
/// </remarks>
public abstract class SharedServer<T> : IAsyncDisposable
    where T : IAsyncDisposable
{
    private Task<T> _start = Task.FromCanceled<T>(new CancellationToken(canceled: true));

    /// <summary>The running server. Rethrows the exception if the start failed.</summary>
    public T Value => _start.GetAwaiter().GetResult();

    protected bool IsStarted => _start.IsCompletedSuccessfully;

    public async ValueTask InitializeAsync()
    {
        _start = Task.Run(StartAsync);
        await ((Task)_start).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public virtual ValueTask DisposeAsync() => IsStarted ? Value.DisposeAsync() : ValueTask.CompletedTask;

    /// <summary>Starts the server. After a failure, nothing may be left running.</summary>
    protected abstract Task<T> StartAsync();
}
