namespace HaAgent.Runtime.Requests;

/// <summary>What a reload has found in the local configuration.</summary>
/// <param name="HasFailed">Whether the file was rejected, or a changed setting that protects data is ignored.</param>
/// <param name="Message">What the operator must know; null if there is nothing.</param>
public sealed record ReloadResult(bool HasFailed, string? Message = null);

/// <summary>Lets an operator's request wait for the result of its reload. Thread-safe.</summary>
public sealed class ReloadResults
{
    private TaskCompletionSource<ReloadResult> _next = Create();

    /// <summary>The result of the first reload that has not begun yet, and so reads the present file.</summary>
    public Task<ReloadResult> Next => Volatile.Read(ref _next).Task;

    /// <summary>Call it before the file is read.</summary>
    /// <returns>The source on which the caller sets the result of this reload.</returns>
    public TaskCompletionSource<ReloadResult> Begin() => Interlocked.Exchange(ref _next, Create());

    private static TaskCompletionSource<ReloadResult> Create() =>
        new(TaskCreationOptions.RunContinuationsAsynchronously);
}
