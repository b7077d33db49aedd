using System.Collections.Immutable;
using HaAgent.Core.Model;

namespace HaAgent.Core.Server;

/// <summary>The state of the cluster that a standby cluster replicates from, and of the local WAL.</summary>
/// <param name="Hosts">One for each entry of <c>standby_cluster.host</c>. Empty if WAL comes from an archive.</param>
/// <param name="Received">The end of the local WAL, read after the hosts. Unknown if the server did not answer.</param>
/// <param name="EndsWithShutdown">The last local record is a shutdown checkpoint. False if that is unknown.</param>
public sealed record SourceSurvey(ImmutableArray<SourceHost> Hosts, Lsn Received, bool EndsWithShutdown);

/// <summary>The result of querying one host of the source cluster.</summary>
/// <param name="Address">The address of this host alone.</param>
/// <param name="Position">The end of the host's WAL; unknown unless it is a primary or a standby.</param>
/// <param name="Error">Why the host reported no position; otherwise empty.</param>
public sealed record SourceHost(Upstream Address, SourceHostState State, Lsn Position = default, string Error = "");

public enum SourceHostState
{
    /// <summary>The server accepts writes.</summary>
    Primary,

    /// <summary>The server is in recovery.</summary>
    Standby,

    /// <summary>The connection was refused: nothing listens on the port.</summary>
    Stopped,

    /// <summary>A timeout or another network error. A server may be running.</summary>
    Unreachable,

    /// <summary>A server is running, but it rejected the login or the query, or belongs to another cluster.</summary>
    Rejected,
}
