using System.Collections.Immutable;
using HaAgent.Model.Values;

namespace HaAgent.Model.Server;

/// <summary>
/// The state of a standby cluster's source (the cluster that it replicates from), together with the end of the local
/// WAL.
/// </summary>
/// <param name="Hosts">
/// One result for each entry of <c>standby_cluster.host</c>. Empty if WAL comes from an archive.
/// </param>
/// <param name="Received">
/// The end of the local WAL, read after the hosts were queried. Unknown if the local server did not respond.
/// </param>
/// <param name="EndsWithShutdown">Whether the last local WAL record is known to be a shutdown checkpoint.</param>
public sealed record SourceSurvey(ImmutableArray<SourceHost> Hosts, Lsn Received, bool EndsWithShutdown);

/// <summary>The result of querying one host of the source cluster.</summary>
/// <param name="Address">The address of this single host, not the whole host list.</param>
/// <param name="Position">The end of the host's WAL; unknown if the host could not be queried.</param>
/// <param name="Error">Why the host reported no position; otherwise empty.</param>
public sealed record SourceHost(Upstream Address, RemoteServerState State, Lsn Position = default, string Error = "");
