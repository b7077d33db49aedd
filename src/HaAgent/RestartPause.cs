namespace HaAgent;

/// <summary>
/// The service manager starts an agent again at once, which is necessary beside a running server. But the reason why one agent did not start
/// will most likely stop the next one too. Without a pause they would keep the machine busy and fill its log.
/// </summary>
internal static class RestartPause
{
    private static readonly TimeSpan BeforeNextTry = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Call it before the process ends with an error. Does nothing without a service manager, because then an operator waits for the answer.
    /// </summary>
    public static Task WaitAsync() =>
        Environment.GetEnvironmentVariable("NOTIFY_SOCKET") is { Length: > 0 }
            ? Task.Delay(BeforeNextTry)
            : Task.CompletedTask;
}
