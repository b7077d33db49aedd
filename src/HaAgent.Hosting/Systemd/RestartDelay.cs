namespace HaAgent.Hosting.Systemd;

/// <summary>Delays the exit of an agent that failed to start.</summary>
/// <remarks>
/// The systemd unit restarts the agent immediately, because a running PostgreSQL server must not be left unmanaged. But
/// an error that prevented one start will probably prevent the next, and without a delay the restarts would waste CPU
/// and fill the log.
/// </remarks>
internal static class RestartDelay
{
    private static readonly TimeSpan Delay = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Waits before the process exits with an error. Returns at once if the agent does not run under systemd, because
    /// an operator is then waiting for the result.
    /// </summary>
    public static Task WaitAsync() =>
        Environment.GetEnvironmentVariable("NOTIFY_SOCKET") is { Length: > 0 } ? Task.Delay(Delay) : Task.CompletedTask;
}
