using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;
using HaAgent.Hosting.Logging;
using HaAgent.Hosting.Rest;
using HaAgent.Hosting.Rest.AccessControl;
using HaAgent.Hosting.Rest.Endpoints;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Model.Values;
using HaAgent.Postgres.Configuration.Preflight;
using HaAgent.Postgres.Provisioning.Replicas;
using HaAgent.Runtime.Requests;
using HaAgent.Runtime.Status;
using HaAgent.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Shared.Agents;

/// <summary>Runs the REST API on a free loopback port, with fakes for its dependencies.</summary>
internal sealed class TestApiServer : IAsyncDisposable
{
    private readonly RestApi _api;

    private TestApiServer(
        RestApi api,
        StatusCache publishedStatus,
        RestFakeDcs dcs,
        ProbeOnlyPostgres postgres,
        RequestQueue requestQueue
    )
    {
        _api = api;
        PublishedStatus = publishedStatus;
        Dcs = dcs;
        Postgres = postgres;
        RequestQueue = requestQueue;
    }

    public static TimeProvider Clock => TimeProvider.System;

    public RestApi Api => _api;
    public StatusCache PublishedStatus { get; }
    public RestFakeDcs Dcs { get; }
    public ProbeOnlyPostgres Postgres { get; }
    public RequestQueue RequestQueue { get; }
    public int Port => _api.Addresses[0].Port;

    /// <summary>The source address of the connections that this helper opens; null for loopback.</summary>
    public System.Net.IPAddress? Source { get; set; }

    public static RestApiOptions Options =>
        new()
        {
            ListenHost = "127.0.0.1",
            ListenPort = 0,
            ConnectAddress = "127.0.0.1:0",
        };

    /// <summary>Starts the API.</summary>
    /// <param name="status">
    /// The initial published status; null simulates an agent that has not published one yet.
    /// </param>
    /// <param name="clock">The clock of the API; null uses the system clock.</param>
    /// <param name="clientTimeout">How long a client may stall; null for the default.</param>
    public static async Task<TestApiServer> StartAsync(
        NodeStatus? status = null,
        RestApiOptions? options = null,
        ILoggerFactory? logs = null,
        int logQueueLength = 0,
        int logRecordsLost = 0,
        TimeProvider? clock = null,
        TimeSpan? clientTimeout = null,
        IParameterCatalog? catalog = null,
        Func<StatusCache, IRestEndpoints[]>? endpoints = null
    )
    {
        var publishedStatus = new StatusCache();
        if (status is not null)
        {
            publishedStatus.Publish(status);
        }

        var dcs = new RestFakeDcs { Cluster = status?.Cluster ?? NodeStatusBuilder.Cluster(NodeStatusBuilder.Self) };
        var postgres = new ProbeOnlyPostgres(Clock);
        var requestQueue = new RequestQueue(Clock);
        var agent = new FakeAgent(logQueueLength, logRecordsLost, catalog);
        var services = CreateServices(logs ?? NullLoggerFactory.Instance, agent, postgres)
            .AddSingleton(publishedStatus)
            .AddSingleton<IDcs>(dcs)
            .AddSingleton(requestQueue)
            .AddSingleton(
                new RestHostOptions(clock ?? Clock)
                {
                    ClientTimeout = clientTimeout ?? HttpServerOptions.DefaultClientTimeout,

                    // A test connects from another address of this host to stand for another host.
                    FindCaller = (client, server) =>
                        System.Net.IPAddress.IsLoopback(client.Address)
                            ? CallerLookup.Find(client, server)
                            : Caller.Remote,
                }
            );
        foreach (var group in endpoints?.Invoke(publishedStatus) ?? [])
        {
            services.AddSingleton(group);
        }

        var dependencies = services.BuildServiceProvider();
        var api = await RestApi.CreateAsync(dependencies, options ?? Options, TestContext.Current.CancellationToken);
        await api.StartAsync(TestContext.Current.CancellationToken);
        return new TestApiServer(api, publishedStatus, dcs, postgres, requestQueue);
    }

    /// <summary>Creates the dependencies of an agent that has not published a status yet.</summary>
    public static IServiceProvider CreateDependencies(ILoggerFactory logs) =>
        CreateServices(logs, new FakeAgent(), new ProbeOnlyPostgres(Clock)).BuildServiceProvider();

    private static IServiceCollection CreateServices(ILoggerFactory logs, FakeAgent agent, IServerWal postgres) =>
        new ServiceCollection()
            .AddSingleton(logs)
            .AddSingleton(new ScopedMemberName("demo", NodeStatusBuilder.Self))
            .AddSingleton(new RestHostOptions(Clock))
            .AddSingleton(new StatusCache())
            .AddSingleton(new RequestQueue(Clock))
            .AddSingleton(new ReloadResults())
            .AddSingleton<IDcs>(new RestFakeDcs())
            .AddSingleton(postgres)
            .AddSingleton<IServerProbe>(postgres)
            .AddSingleton<ILogStatistics>(agent)
            .AddSingleton<IConfigValidator>(agent)
            .AddSingleton<IRepairControl>(agent)
            .AddSingleton<IRequestJournal>(agent);

    public ValueTask DisposeAsync() => _api.DisposeAsync();

    /// <summary>Waits until a request is queued for the HA loop, and returns the oldest one.</summary>
    public async Task<PendingRequest> WaitForPendingRequestAsync()
    {
        await Eventually.HoldsAsync(
            "a request to be queued",
            TimeSpan.FromSeconds(20),
            () => RequestQueue.GetPending().Length > 0,
            TestContext.Current.CancellationToken
        );
        return RequestQueue.GetPending()[0];
    }

    /// <summary>Sends the text unchanged, and reads until the server closes the connection.</summary>
    public async Task<RawResponse> SendRawAsync(string request)
    {
        using var socket = await ConnectAsync();
        await socket.SendAsync(Encoding.Latin1.GetBytes(request));
        return await ReadToEndAsync(socket);
    }

    /// <summary>Sends a request with HTTP/1.0, the version that load balancers use by default.</summary>
    public Task<RawResponse> SendAsync(string method, string target) =>
        SendRawAsync($"{method} {target} HTTP/1.0\r\n\r\n");

    public Task<RawResponse> SendBodyAsync(string method, string target, string body, string headers = "") =>
        SendRawAsync(
            $"{method} {target} HTTP/1.0\r\n{headers}Content-Length: {Encoding.UTF8.GetByteCount(body)}\r\n\r\n"
                + Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(body))
        );

    public async Task<Socket> ConnectAsync()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        if (Source is not null)
        {
            socket.Bind(new System.Net.IPEndPoint(Source, 0));
        }

        await socket.ConnectAsync("127.0.0.1", Port, TestContext.Current.CancellationToken);
        return socket;
    }

    public static async Task<RawResponse> ReadToEndAsync(Socket socket)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        deadline.CancelAfter(TimeSpan.FromSeconds(40));
        var all = new MemoryStream();
        var buffer = new byte[65536];
        while (true)
        {
            var read = await socket.ReceiveAsync(buffer, deadline.Token);
            if (read == 0)
            {
                return RawResponse.Parse(Encoding.UTF8.GetString(all.ToArray()));
            }

            await all.WriteAsync(buffer.AsMemory(0, read), deadline.Token);
        }
    }

    private sealed record FakeAgent(int QueueLength = 0, long RecordsLost = 0, IParameterCatalog? Catalog = null)
        : ILogStatistics,
            IConfigValidator,
            IRepairControl,
            IRequestJournal
    {
        public IEnumerable<string> FindNewLockouts(JsonObject proposed) => [];

        public IEnumerable<string> FindHiddenChanges(JsonObject changes) => [];

        public void AllowWalLoss() { }

        public Task<ErrorMessage?> CheckProgramsAsync(Upstream source, CancellationToken cancellationToken) =>
            Task.FromResult<ErrorMessage?>(null);

        public void NoteRequest(string subject, RequestOrigin origin) { }

        public void RecordRequest(string message, RequestOrigin origin) { }
    }
}
