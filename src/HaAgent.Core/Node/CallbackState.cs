using HaAgent.Model.Values;

namespace HaAgent.Core.Node;

/// <summary>The state of the local server, as last reported to the callback scripts.</summary>
/// <param name="Role">The reported role.</param>
/// <param name="Pid">The PID of the postmaster, or 0 if the server was reported as stopped.</param>
/// <param name="IsRestarting">
/// True during a requested restart. The stop and the start of such a restart are not reported separately.
/// </param>
public sealed record CallbackState(PostgresRole Role, int Pid, bool IsRestarting = false)
{
    /// <summary>
    /// The state to assume if a previous agent process reported the server as primary but never reported that the
    /// server had stopped. The PID of -1 matches no postmaster.
    /// </summary>
    internal static readonly CallbackState FromPreviousAgent = new(PostgresRole.Primary, Pid: -1);
}
