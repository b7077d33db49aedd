using System.Collections.Immutable;
using HaAgent.Diagnostics.Events;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Server;
using HaAgent.Runtime.Ports;
using HaAgent.Runtime.Requests;
using HaAgent.Runtime.Status;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Loop;

/// <summary>
/// The dependencies of the HA loop: its interfaces to the outside world, its clocks and its random number generator.
/// </summary>
public sealed record HaLoopDependencies
{
    public required NodeIdentity Identity { get; init; }
    public required IDcs Dcs { get; init; }
    public required IPostgresServer Postgres { get; init; }
    public required IPeers Peers { get; init; }
    public required ILeaseGuard Guard { get; init; }
    public IFloatingIp? FloatingIp { get; init; }
    public required IPromiseFile PromiseFile { get; init; }
    public required INodeRecordFile NodeRecordFile { get; init; }

    /// <summary>The files next to the data directory that a later version has written.</summary>
    public ImmutableArray<NewerRecord> NewerFiles { get; init; } = [];

    /// <summary>Whether <c>haagent.wait_for_peer_after_boot</c> is on, and no agent has ended that wait yet.</summary>
    public bool WaitsForPeerAfterBoot { get; init; }

    /// <summary>Null if the host process does not support connection poolers.</summary>
    public IConnectionPoolers? Poolers { get; init; }

    public required IOperatorScripts Scripts { get; init; }
    public required ISettingsSource Settings { get; init; }
    public required StatusCache StatusCache { get; init; }
    public required RequestQueue Requests { get; init; }

    /// <summary>Receives the entries for the event journal; null if none are wanted.</summary>
    public IEventSink? Events { get; init; }

    /// <summary>
    /// A monotonic clock that keeps running while the host is suspended: CLOCK_BOOTTIME, or virtual time in tests.
    /// </summary>
    public required TimeProvider Clock { get; init; }

    /// <summary>
    /// The same clock as <see cref="Clock"/>, with timers that fire even if the thread pool is exhausted.
    /// </summary>
    /// <remarks>Timer callbacks must return quickly.</remarks>
    public required TimeProvider AlarmClock { get; init; }

    /// <summary>The random number generator. The host process seeds it and logs the seed.</summary>
    public required Random Random { get; init; }
    public required ILoggerFactory Loggers { get; init; }
}
