using System.Runtime.InteropServices;
using HaAgent.Configuration.Local;
using HaAgent.Hosting.AgentProcess;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Platform.Linux;
using HaAgent.Runtime.Status;

namespace HaAgent.Hosting.SelfRestart;

/// <summary>
/// Replaces the agent's process with the executable that is now installed. PostgreSQL, the lease and the lease guard's
/// deadline stay as they are, and the new agent takes them over as it would after a crash.
/// </summary>
/// <remarks>
/// The process keeps its PID, so the service manager need not restart it. A pause around an ordinary restart would
/// leave the cluster without failover if the upgrade were interrupted.
/// </remarks>
/// <param name="configuration">The local configuration with which this agent was started.</param>
internal sealed class InPlaceRestart(LocalConfiguration configuration, ILogger logger)
{
    /// <summary>
    /// The first argument that makes <c>haagent</c> only check whether it could start with the other arguments. An old
    /// version passes it to a new one, so it must never change.
    /// </summary>
    public const string CheckCommand = "check-start";

    // Find the path at startup, because /proc/self/exe no longer resolves after the file has been replaced.
    private readonly string _executable = FindExecutable();
    private readonly string[] _arguments = Environment.GetCommandLineArgs()[1..];
    private readonly RepeatFilter _obstacles = new();
    private volatile bool _isRequested;
    private volatile bool _isDisabled;

    // Only the loop thread uses these fields.
    private Task<ErrorMessage?>? _check;

    /// <summary>Raised on any thread when <see cref="OnCycleCompleted"/> can take the next step.</summary>
    public event Action? Changed;

    /// <summary>Null if the agent runs no operations. Set it before the HA loop starts.</summary>
    public RestartObstacle? FindOperationObstacle { get; set; }

    /// <summary>Asks for a restart. Thread-safe.</summary>
    public void Request()
    {
        _isRequested = true;
        Changed?.Invoke();
    }

    /// <summary>Prevents any restart, because the new process would not know of a shutdown. Thread-safe.</summary>
    public void Disable() => _isDisabled = true;

    /// <summary>Takes the next step of a requested restart. Does not return if that step is the restart.</summary>
    /// <remarks>Call this method on the loop thread, so that no job can start during the call.</remarks>
    public void OnCycleCompleted(NodeStatus status, bool hasUnfinishedCallbacks)
    {
        if (!_isRequested || _isDisabled || _check is { IsCompleted: false })
        {
            return;
        }

        var obstacle = hasUnfinishedCallbacks
            ? "a callback is running"
            : AgentRestartCheck.FindObstacle(status)
                ?? FindOperationObstacle?.Invoke(status.Cluster!.Operations, status.Name);
        if (obstacle is not null)
        {
            Postpone(obstacle);
            return;
        }

        if (_check is null)
        {
            SelfRestartLog.Restarting(logger, _executable);
            _check = Task.Run(() =>
                new InPlaceRestartCheck(configuration, _executable, _arguments).RunAsync(status.Cluster!)
            );
            _check.ConfigureAwait(false).GetAwaiter().OnCompleted(() => Changed?.Invoke());
            return;
        }

        var check = _check;
        _isRequested = false;
        _check = null;
        _obstacles.Clear();
        var problem = check.Result ?? NetworkCapabilities.WithInheritance(Execute);
        SelfRestartLog.Refused(logger, ProductVersion.Current, problem.Text);
    }

    private void Postpone(string obstacle)
    {
        // The files may change during the wait, so they are checked again afterwards.
        _check = null;
        if (_obstacles.IsNew(obstacle))
        {
            SelfRestartLog.Postponed(logger, obstacle);
        }
    }

    /// <summary>Returns only if the program could not be replaced, and then describes the error.</summary>
    private ErrorMessage Execute()
    {
        _ = Libc.execv(_executable, [_executable, .. _arguments, null]);
        return $"{_executable} cannot be executed: {Marshal.GetLastPInvokeErrorMessage()}";
    }

    /// <summary>
    /// Prefers the path by which the agent was started. That path may contain a symbolic link, which determines the
    /// name of the process or leads to the new version.
    /// </summary>
    private static string FindExecutable()
    {
        var resolved = Environment.ProcessPath ?? "";
        var invoked = ProcessEnvironment.ReadInvokedPath();
        return Path.IsPathRooted(invoked) ? invoked : resolved;
    }
}
