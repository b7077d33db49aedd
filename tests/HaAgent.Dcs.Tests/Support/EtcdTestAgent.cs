using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Etcd;
using HaAgent.Dcs.Etcd.Client;
using HaAgent.Dcs.Etcd.Options;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Transport;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Dcs.Tests.Support;

/// <summary>Wraps the <see cref="EtcdDcs"/> of one member for a test, and records its change notifications.</summary>
internal sealed class EtcdTestAgent : IAsyncDisposable
{
    /// <summary>How long a test waits for an asynchronous event.</summary>
    public static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The timing for tests in which no request has to time out. Most writes get only one attempt, which may take a
    /// third of <c>retry_timeout</c>.
    /// </summary>
    public static readonly CacheTiming GenerousTiming = new(
        TimeSpan.FromMinutes(10),
        CacheTiming.Default.LoopWait,
        WaitTimeout
    );

    private readonly ConcurrentQueue<DcsChange> _changes = new();

    private EtcdTestAgent(EtcdDcs dcs, EtcdConnection connection)
    {
        Dcs = dcs;
        Connection = connection;
        dcs.Changed += _changes.Enqueue;
    }

    public EtcdDcs Dcs { get; }

    /// <summary>The underlying connection, for assertions about its state.</summary>
    public EtcdConnection Connection { get; }

    /// <summary>The timeout of each DCS call. A test shortens it before a call that must time out.</summary>
    public TimeSpan CallTimeout { get; set; } = WaitTimeout;

    public Instant Deadline => Instant.Now(TimeProvider.System) + CallTimeout;

    public static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public ClusterState State => Assert.IsType<DcsReading.Available>(Dcs.Latest).Cluster;

    public static EtcdTestAgent Start(
        string name,
        string hosts,
        CacheTiming? timing = null,
        JsonObject? section = null
    ) => StartWithChannelWrapper(name, hosts, timing, wrap: null, section);

    /// <summary>Starts an agent whose gRPC channels can be intercepted.</summary>
    /// <param name="wrap">Wraps each real channel; null for no wrapper.</param>
    public static EtcdTestAgent StartWithChannelWrapper(
        string name,
        string hosts,
        CacheTiming? timing,
        Func<Uri, IGrpcChannel, IGrpcChannel>? wrap,
        JsonObject? section,
        TimeProvider? clock = null
    )
    {
        timing ??= GenerousTiming;
        section ??= new JsonObject();
        section["hosts"] ??= hosts;
        var options = EtcdOptions.Read(section, "batman", "service", name);
        Func<Uri, IGrpcChannel>? connect = wrap is null
            ? null
            : address =>
                wrap(
                    address,
                    new GrpcNetChannel(address, DcsHttpHandler.Create(WaitTimeout, options.Tls), TimeProvider.System)
                );
        var connection = new EtcdConnection(
            options,
            timing,
            clock ?? TimeProvider.System,
            new Random(7),
            NullLogger.Instance,
            connect
        );
        return new(new EtcdDcs(options, connection), connection);
    }

    /// <summary>Starts an agent whose node record has these cluster IDs.</summary>
    public static EtcdTestAgent StartWithRecord(string name, string hosts, ulong clusterId, ulong previousId = 0)
    {
        var options = EtcdOptions.Read(new JsonObject { ["hosts"] = hosts }, "batman", "service", name) with
        {
            RecordedMark = new(clusterId, DcsVersion.Absent),
            PreviousClusterId = previousId,
        };
        var connection = new EtcdConnection(options, GenerousTiming, TimeProvider.System, new(7), NullLogger.Instance);
        return new(new EtcdDcs(options, connection), connection);
    }

    /// <summary>Starts an agent and waits for its first successful read.</summary>
    public static async Task<EtcdTestAgent> StartReadyAsync(
        string name,
        string hosts,
        CacheTiming? timing = null,
        JsonObject? section = null
    )
    {
        var agent = Start(name, hosts, timing, section);
        Assert.IsType<DcsReading.Available>(await agent.Dcs.ReadAsync(agent.Deadline, Cancellation));
        return agent;
    }

    public Task<LeaseResult> AcquireAsync() => Dcs.AcquireAsync(null, Deadline, Cancellation);

    public Task<LeaseResult> RenewAsync(bool mayCreate = false) => Dcs.RenewAsync(mayCreate, Deadline, Cancellation);

    public Task<LeaseResult> ReclaimAsync(DcsVersion expectedVersion) =>
        Dcs.ReclaimAsync(expectedVersion, Deadline, Cancellation);

    public Task<WriteOutcome> ReleaseAsync() => Dcs.ReleaseAsync(Deadline, Cancellation);

    public Task<WriteOutcome> WriteMemberAsync(string json) => Dcs.WriteMemberAsync(json, Deadline, Cancellation);

    public Task<WriteOutcome> WriteAsync(DcsRecord record, string value, DcsVersion? expected = null) =>
        Dcs.WriteAsync(record, value, expected, Deadline, Cancellation);

    public void ClearNotifications() => _changes.Clear();

    public bool WasNotifiedOf(DcsChange change) => _changes.Any(notified => (notified & change) != 0);

    public ValueTask DisposeAsync() => Dcs.DisposeAsync();
}
