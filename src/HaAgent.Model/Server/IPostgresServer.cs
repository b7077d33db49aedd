using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Model.Server;

/// <summary>
/// All ports of the local PostgreSQL server. An implementation makes no decisions of its own.
/// </summary>
/// <remarks>
/// Expected failures are returned, not thrown. Canceling a call terminates its child processes and their descendants,
/// and throws <see cref="OperationCanceledException"/>. No method or property blocks the calling thread on disk I/O or
/// SQL. Deadlines are on the monotonic clock.
/// </remarks>
public interface IPostgresServer : IServerLifecycle, IServerData, IServerReplication, IServerSlots, IServerWal;

/// <summary>The result of one operation on the server.</summary>
/// <param name="Detail">What failed, including the tool's output, for the operator; empty on success.</param>
public sealed record StepResult(bool Succeeded, string Detail, TimeSpan Duration)
{
    /// <summary>Whether the step may still take effect although it has failed.</summary>
    public bool IsOutcomeUnknown { get; init; }

    /// <summary>Whether the step failed during or after a shutdown that this agent requested.</summary>
    public bool IsInterrupted { get; init; }

    /// <summary>The result of a step that threw an exception. The exception has been logged.</summary>
    internal static StepResult InternalError { get; } = Failed("internal error");

    public static StepResult Ok(TimeSpan duration) => new(true, "", duration);

    public static StepResult Failed(string detail, TimeSpan duration = default) => new(false, detail, duration);
}

/// <summary>Another server, used as the source for streaming, a base backup or pg_rewind.</summary>
/// <param name="ConnUrl">The server's PostgreSQL URL. For a member, the URL comes from its member key.</param>
/// <param name="Remote">
/// Set if the server is the remote primary of a standby cluster. <see cref="ConnUrl"/> may then list several hosts.
/// </param>
public sealed record Upstream(NodeName Name, string ConnUrl, StandbyCluster? Remote = null)
{
    /// <summary>Whether the server can be contacted. False if WAL comes only from an archive.</summary>
    public bool HasAddress => ConnUrl.Length > 0;

    /// <summary>
    /// Whether the server is a replica that only supplies missing WAL. No replication slot is used, because that
    /// replica may have none for this member.
    /// </summary>
    public bool IsTemporary { get; init; }

    /// <summary>
    /// Whether the local server may have WAL that this server lacks. It then connects under an
    /// <c>application_name</c> that is never in <c>synchronous_standby_names</c>.
    /// </summary>
    public bool MayHaveDiverged { get; init; }
}
