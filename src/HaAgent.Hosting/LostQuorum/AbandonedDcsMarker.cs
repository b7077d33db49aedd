using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Threading.Channels;
using HaAgent.Dcs.Contracts;
using HaAgent.Hosting.Extensibility;
using HaAgent.Hosting.Options;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Values;
using HaAgent.Platform.Network;
using HaAgent.Platform.Threading;
using HaAgent.Runtime.Status;

namespace HaAgent.Hosting.LostQuorum;

/// <summary>
/// Copies <c>haagent/recovery</c> into the abandoned etcd as soon as that has a quorum again. Its agents then fence
/// their servers.
/// </summary>
/// <remarks>
/// The mark goes through etcd, and not through the REST API, so that only a client that may write to etcd can fence a
/// cluster.
/// </remarks>
internal sealed partial class AbandonedDcsMarker(
    AgentOptions startupOptions,
    StatusCache statuses,
    TimeProvider clock,
    ILoggerFactory logs
) : BackgroundService, IReloadable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Allows for a login to a host that is still booting.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(12);

    private readonly ILogger _logger = logs.CreateLogger("HaAgent.Recovery");
    private readonly RepeatFilter _failures = new();

    /// <summary>The addresses whose etcd has the record, because it was marked or has joined the new cluster.</summary>
    private readonly ConcurrentDictionary<Uri, ulong> _marked = [];
    private volatile IDcsBackend _backend = startupOptions.Dcs;

    private Instant Deadline => Instant.Now(clock) + RequestTimeout;

    public bool UsesCredentials => true;

    public void Apply(AgentOptions options) => _backend = options.Dcs;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var wakeUps = Channel.CreateBounded<bool>(1);
        statuses.Published += status =>
        {
            if (status.LastCluster?.Recovery is not null)
            {
                wakeUps.Writer.TryWrite(true);
            }
        };

        while (await wakeUps.Reader.ReadAsync(stoppingToken))
        {
            // An exception would stop the host, and with it PostgreSQL.
            await MarkAllAsync(stoppingToken).Observe("marking the former DCS as abandoned", _logger);
        }
    }

    /// <summary>Tries each address of the latest recovery once per interval, until none is left to mark.</summary>
    private async Task MarkAllAsync(CancellationToken stoppingToken)
    {
        while (FindOwnRecovery() is { } recovery)
        {
            var addresses = GetUnmarked(recovery);
            if (addresses.Count == 0)
            {
                return;
            }

            var attempts = addresses.Select(address => MarkAsync(address, recovery, stoppingToken));
            await Task.WhenAll([.. attempts, Task.Delay(Interval, clock, stoppingToken)]);
        }
    }

    /// <summary>Returns the recovery that created this member's DCS; null if there is no DCS to mark.</summary>
    private QuorumRecovery? FindOwnRecovery()
    {
        var cluster = statuses.Latest?.LastCluster;
        if (cluster?.Recovery is not { } recovery)
        {
            return null;
        }

        return recovery.IsCopy || cluster.HasRegainedAbandonedId ? null : recovery;
    }

    private List<Uri> GetUnmarked(QuorumRecovery recovery) =>
        [
            .. recovery
                .Addresses.Select(QuorumRecovery.ParseAddress)
                .OfType<Uri>()
                .Where(address => _marked.GetValueOrDefault(address) != recovery.AbandonedDcs),
        ];

    private async Task MarkAsync(Uri address, QuorumRecovery recovery, CancellationToken token)
    {
        // The host may never return, so the usual case must be cheap.
        var error = await TcpProbe.ConnectAsync(address.DnsSafeHost, address.Port, ConnectTimeout, token);
        if (error != SocketError.Success)
        {
            return;
        }

        await using var dcs = _backend.OpenServer(address.Host, address.Port, clock);
        if (dcs is null)
        {
            return;
        }

        if (await dcs.ReadFreshAsync(Deadline, token) is not DcsReading.Available { Cluster: var cluster })
        {
            LogFailure(dcs);
            return;
        }

        if (cluster.Recovery?.AbandonedDcs == recovery.AbandonedDcs && !cluster.HasRegainedAbandonedId)
        {
            _marked[address] = recovery.AbandonedDcs;
            return;
        }

        // Only the etcd that the recovery has replaced may be marked, whatever else responds at this address.
        if (cluster.Mark.ClusterId != recovery.AbandonedDcs || cluster.FindNewer(DcsRecord.Recovery) is not null)
        {
            return;
        }

        var value = RecoveryRecord.Write(recovery with { IsCopy = true });
        if (await dcs.WriteAsync(DcsRecord.Recovery, value, expected: null, Deadline, token) != WriteOutcome.Written)
        {
            LogFailure(dcs);
            return;
        }

        Marked(_logger, dcs.Address);
    }

    private void LogFailure(IOperatorDcs dcs)
    {
        if (_failures.IsFirst(dcs.Address))
        {
            NotMarked(_logger, dcs.Address, dcs.LastFailure);
        }
    }

    [LoggerMessage(
        EventId = 7930,
        Level = LogLevel.Warning,
        Message = "The old etcd has returned at {Address}. It is marked as abandoned, so its members stop PostgreSQL"
    )]
    private static partial void Marked(ILogger logger, string address);

    [LoggerMessage(
        EventId = 7931,
        Level = LogLevel.Warning,
        Message = "A lost host has returned at {Address}, but its etcd cannot be marked as abandoned yet: {Error}"
    )]
    private static partial void NotMarked(ILogger logger, string address, string error);
}
