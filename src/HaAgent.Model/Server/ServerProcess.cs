using HaAgent.Model.Values;

namespace HaAgent.Model.Server;

/// <summary>The postmaster of the data directory.</summary>
public closed record ServerProcess
{
    /// <summary>Whether a postmaster runs, or must be assumed to run.</summary>
    public bool IsRunning => this is Running or Unknown;

    /// <summary>Distinguishes postmasters: the PID, 0 if none runs, or an impossible PID if it is unknown.</summary>
    public int GetPostmasterId() =>
        this switch
        {
            Running running => running.Pid,
            Unknown => int.MaxValue,
            _ => 0,
        };

    /// <summary>No postmaster is running.</summary>
    /// <param name="Since">When a probe first found no postmaster; null before the first probe.</param>
    public sealed record None(Instant? Since = null) : ServerProcess;

    /// <summary>The postmaster is running.</summary>
    /// <param name="Since">When this agent started or first saw the postmaster.</param>
    public sealed record Running(int Pid, Instant Since) : ServerProcess
    {
        /// <summary>The <c>cluster_name</c> of an adopted server, which may be empty; null if unknown.</summary>
        public string? ClusterName { get; init; }
    }

    /// <summary>
    /// The shared memory or the socket shows a server, but its processes cannot be identified or signaled.
    /// </summary>
    public sealed record Unknown : ServerProcess;

    /// <summary>A single-user backend is using the directory. The backend must not be signaled.</summary>
    public sealed record SingleUser(int Pid) : ServerProcess;
}
