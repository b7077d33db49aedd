using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Etcdserverpb;
using HaAgent.Core.Cluster;
using HaAgent.Dcs.Discovery;
using HaAgent.Dcs.Etcd;
using HaAgent.Dcs.Grpc;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.Processes;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Dcs.Tests;

/// <summary>A real name server (dnsmasq) that knows the domain <c>example.test</c>.</summary>
internal sealed class TestDomain : IAsyncDisposable
{
    private readonly TempFolder _folder = TempFolder.Create("dns");
    private readonly int _port = Ports.Lease();
    private ChildProcess? _process;

    public ImmutableArray<IPEndPoint> NameServers => [new(IPAddress.Loopback, _port)];

    /// <param name="records">Name below the domain, target, port: <c>_etcd-client._tcp localhost 2379</c>.</param>
    public async Task ServeAsync(params string[] records)
    {
        await StopAsync();
        string[] known =
        [
            .. records.Select(record => record.Split(' ')).Select(r => $"--srv-host={r[0]}.example.test,{r[1]},{r[2]}"),
        ];
        _process = ChildProcess.Start(
            new ChildProcessSpec(
                InstalledPrograms.Dnsmasq,
                [
                    "--keep-in-foreground",
                    "--conf-file=/dev/null",
                    "--no-resolv",
                    "--no-hosts",
                    "--local=/test/",
                    "--listen-address=127.0.0.1",
                    "--bind-interfaces",
                    "--pid-file=",
                    $"--user={ServiceUser.Name}",
                    $"--port={_port}",
                    .. known,
                ]
            )
            {
                LogFile = Path.Combine(_folder.Path, "dnsmasq.log"),
                WorkingFolder = _folder.Path,
            }
        );
        var dns = new NameServers(NameServers);
        await Eventually.HoldsAsync(
            "the name server answers",
            TestAgent.Soon,
            async () =>
            {
                try
                {
                    return (await dns.FindAsync("_nothing._tcp.example.test", TestAgent.Stop)).IsEmpty;
                }
                catch (IOException)
                {
                    return false;
                }
            },
            TestAgent.Stop
        );
    }

    public async Task StopAsync()
    {
        if (_process is { } process)
        {
            _process = null;
            await process.DisposeAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        Ports.Release(_port);
        _folder.Dispose();
    }
}

/// <summary><c>etcd3.srv</c>: the members are those that DNS names.</summary>
public sealed class Discovery_by_SRV_records : IAsyncLifetime
{
    private readonly TestDomain _domain = new();

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public ValueTask DisposeAsync() => _domain.DisposeAsync();

    [Fact]
    public void Is_asked_for_at_the_servers_of_the_resolver_file()
    {
        Assert.Equal(
            [new(IPAddress.Parse("10.0.0.1"), 53), new(IPAddress.Parse("fe80::1"), 53)],
            NameServers.Read([
                "# comment",
                "search example.org",
                "nameserver 10.0.0.1 # dc1",
                "nameserver\tfe80::1 ",
                "nameserver what",
            ])
        );
        Assert.Equal([new(IPAddress.Loopback, 53)], NameServers.Read([]));
    }

    [Fact]
    public async Task Finds_etcd_and_finds_it_again_where_it_has_moved_to()
    {
        await using var first = await EtcdServers.StartAsync();
        await using var second = await EtcdServers.StartAsync();
        await _domain.ServeAsync($"_etcd-client._tcp localhost {first.Members[0].ClientPort}");
        await using var agent = Start("""{"srv":"example.test"}""");
        Assert.IsType<DcsReading.Answered>(await agent.ReadAsync(Later, TestAgent.Stop));
        Assert.Equal(WriteOutcome.Written, await agent.WriteMemberAsync("{}", Later, TestAgent.Stop));
        Assert.NotNull(await first.ReadAsync("/service/batman/members/a"));

        // While the names can be resolved by nobody, what is known is used on.
        await _domain.StopAsync();
        Assert.Equal(
            WriteOutcome.Written,
            await agent.WriteMemberAsync("""{"state":"running"}""", Later, TestAgent.Stop)
        );

        await first.KillAllAsync();
        await _domain.ServeAsync($"_etcd-client._tcp localhost {second.Members[0].ClientPort}");
        await Eventually.HoldsAsync(
            "the agent to find the other one",
            TestAgent.Soon,
            async () =>
                await agent.WriteMemberAsync("{}", Later, TestAgent.Stop) == WriteOutcome.Written
                && await second.ReadAsync("/service/batman/members/a") is not null,
            TestAgent.Stop
        );
    }

    [Fact]
    public async Task Knows_the_services_in_their_order_suffixes_and_servers_that_name_their_clients_port()
    {
        await using var etcd = await EtcdServers.StartAsync();
        await _domain.ServeAsync(
            "_etcd-client._tcp a 1",
            "_etcd-client-ssl._tcp b 2",
            "_etcd-prod._tcp c 3",
            $"_etcd-server-lab._tcp localhost {etcd.Members[0].PeerPort}"
        );
        Assert.Equal(["https://b:2/"], await FindAsync("""{"srv":"example.test"}"""));
        Assert.Equal(["http://c:3/"], await FindAsync("""{"discovery_srv":"example.test.","srv_suffix":"prod"}"""));
        Assert.Equal(
            [etcd.Members[0].ClientUrl + "/"],
            await FindAsync("""{"srv_domain":"example.test","srv_suffix":"lab"}""")
        );
        var nothing = await Assert.ThrowsAsync<IOException>(() =>
            FindAsync("""{"srv":"example.test","srv_suffix":"none"}""")
        );
        Assert.Equal(
            "example.test has no SRV record of etcd, such as _etcd-client-none._tcp.example.test",
            nothing.Message
        );

        // Where TLS is asked for, what is without it may be anybody's.
        var plain = await Assert.ThrowsAsync<IOException>(() =>
            FindAsync("""{"srv":"example.test","srv_suffix":"prod","protocol":"https"}""")
        );
        Assert.Equal(
            "example.test has no SRV record of an etcd with TLS, which etcd3 asks for, such as _etcd-client-ssl-prod._tcp.example.test",
            plain.Message
        );

        await _domain.StopAsync();
        var silence = await Assert.ThrowsAsync<IOException>(() => FindAsync("""{"srv":"example.test"}"""));
        Assert.StartsWith(
            "no name server answered for _etcd-client-ssl._tcp.example.test (127.0.0.1:",
            silence.Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Takes_more_records_than_fit_into_a_datagram()
    {
        await _domain.ServeAsync([
            .. Enumerable.Range(1, 60).Select(i => $"_etcd._tcp a-rather-long-name-of-a-host-number-{i} {i}"),
        ]);
        Assert.Equal(60, (await FindAsync("""{"srv":"example.test"}""")).Count);
    }

    private static Core.Model.Instant Later => Core.Model.Instant.Now(TimeProvider.System) + TimeSpan.FromSeconds(10);

    private EtcdOptions Options(string section)
    {
        var read = EtcdOptions.Read(JsonNode.Parse(section)!.AsObject(), "batman", "service", "a");
        return new()
        {
            Endpoints = read.Endpoints,
            SrvSuffix = read.SrvSuffix,
            Keys = read.Keys,
            Self = read.Self,
            Tls = read.Tls,
            WantsTls = read.WantsTls,
            NameServers = _domain.NameServers,
        };
    }

    private EtcdDcs Start(string section) =>
        EtcdDcs.Start(Options(section), EtcdTiming.Default, TimeProvider.System, new Random(7), NullLogger.Instance);

    private async Task<IReadOnlyList<string>> FindAsync(string section)
    {
        var discovery = new SrvDiscovery(Options(section), new(_domain.NameServers), TimeProvider.System);
        return [.. (await discovery.FindAsync(TestAgent.Stop)).Select(url => url.ToString())];
    }
}

/// <summary>What stands for a domain among the endpoints of etcd: a renewal of the lease may come there too.</summary>
public sealed class The_endpoint_of_a_domain
{
    private static readonly EtcdOptions Options = EtcdOptions.Read(
        new() { ["srv"] = "example.test" },
        "batman",
        "service",
        "a"
    );

    [Fact]
    public async Task Keeps_nobody_who_has_another_to_ask_or_no_time_left()
    {
        using var silent = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        silent.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var dns = new NameServers([(IPEndPoint)silent.LocalEndPoint!]);
        using var endpoints = Endpoints();
        using var channel = new SrvChannel(
            new(Options, dns, TimeProvider.System),
            endpoints,
            new StoppedClock(),
            NullLogger.Instance
        );
        Assert.False((await AskAsync(TimeSpan.FromSeconds(-1))).IsOk);
        endpoints.Found([new("http://a:2379")]);
        Assert.False((await AskAsync(TimeSpan.FromSeconds(10)).WaitAsync(TestAgent.Soon, TestAgent.Stop)).IsOk);

        Task<GrpcReply<MemberListResponse>> AskAsync(TimeSpan timeout) =>
            channel.UnaryAsync(EtcdMethods.MemberList, new MemberListRequest(), new(timeout, null), TestAgent.Stop);
    }

    [Fact]
    public void Leads_to_what_the_records_name_and_then_to_the_members_known_before()
    {
        using var endpoints = Endpoints();
        endpoints.Found([new("http://a:2379")]);
        endpoints.Learn(endpoints.Current, [new("http://b:2379")], members: 2);
        endpoints.Found([new("http://gone:2379")]);
        Assert.Equal(
            [new("http://gone:2379"), new("http://a:2379"), new("http://b:2379"), Options.Endpoints[0]],
            endpoints.All
        );
    }

    private static EtcdEndpoints Endpoints() =>
        new(Options.Endpoints, _ => throw new InvalidOperationException("nobody is called"), new Random(7));

    /// <summary>Its timers never fire.</summary>
    private sealed class StoppedClock : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }
}

/// <summary>What a name server may answer: anybody on the way may have made it.</summary>
public sealed class An_answer_of_a_name_server
{
    private const string Name = "_etcd._tcp.example.test";
    private const int ServerFailure = 2;
    private const int NoSuchName = 3;

    [Fact]
    public async Task That_says_no_is_definite_and_one_that_tells_of_a_failure_is_not()
    {
        await using var fails = new ScriptedNameServer(question => Answer(question, ServerFailure));
        await using var knows = new ScriptedNameServer(question => Answer(question, NoSuchName));
        await using var silent = new ScriptedNameServer(_ => null);
        Assert.Empty(await FindAsync(fails, knows, silent));
        Assert.Equal((1, 1, 0), (fails.Asked, knows.Asked, silent.Asked));
        await Assert.ThrowsAsync<IOException>(() => FindAsync(fails));
    }

    [Fact]
    public async Task Never_leads_astray_whatever_it_holds()
    {
        // An alias, and a record with a compressed name.
        byte[] records =
        [
            0xC0,
            12,
            0,
            5,
            0,
            1,
            0,
            0,
            0,
            9,
            0,
            2,
            0xC0,
            12,
            0xC0,
            12,
            0,
            33,
            0,
            1,
            0,
            0,
            0,
            9,
            0,
            10,
            0,
            1,
            0,
            2,
            0x09,
            0x4B,
            1,
            (byte)'a',
            0xC0,
            23,
        ];
        byte[] Whole(byte[] question) => [.. Answer(question, code: 0, answers: 2), .. records];
        await using (var right = new ScriptedNameServer(Whole))
        {
            Assert.Equal([new("a.example.test", 2379)], await FindAsync(right));
        }

        var random = new Random(42);
        await using var spoils = new ScriptedNameServer(question =>
        {
            var whole = Whole(question);
            whole[random.Next(2, whole.Length)] = (byte)random.Next(256);
            return whole[..random.Next(whole.Length - records.Length, whole.Length + 1)];
        });
        var refused = 0;
        for (var i = 0; i < 500; i++)
        {
            try
            {
                await FindAsync(spoils);
            }
            catch (IOException)
            {
                refused++;
            }
        }

        Assert.InRange(refused, 1, 499);
    }

    private static Task<ImmutableArray<DnsEndPoint>> FindAsync(params ScriptedNameServer[] servers) =>
        new NameServers([.. servers.Select(server => server.Address)]).FindAsync(Name, TestAgent.Stop);

    /// <summary>The question again, without what a client may add to it, as the beginning of an answer.</summary>
    private static byte[] Answer(byte[] question, int code, byte answers = 0)
    {
        const int Header = 12;
        var answer = question[..(Header + Name.Length + 2 + 4)];
        (answer[2], answer[3], answer[7], answer[11]) = ((byte)(answer[2] | 0x80), (byte)code, answers, 0);
        return answer;
    }
}

/// <summary>Answers each question as it is told to.</summary>
internal sealed class ScriptedNameServer : IAsyncDisposable
{
    private readonly UdpClient _socket = new(new IPEndPoint(IPAddress.Loopback, 0));
    private readonly CancellationTokenSource _stop = new();
    private readonly Func<byte[], byte[]?> _answer;
    private readonly Task _serving;

    /// <param name="answer">Gives null for no answer at all.</param>
    public ScriptedNameServer(Func<byte[], byte[]?> answer)
    {
        _answer = answer;
        _serving = ServeAsync();
    }

    public IPEndPoint Address => (IPEndPoint)_socket.Client.LocalEndPoint!;

    public int Asked { get; private set; }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _serving);
        _socket.Dispose();
        _stop.Dispose();
    }

    private async Task ServeAsync()
    {
        while (true)
        {
            var question = await _socket.ReceiveAsync(_stop.Token);
            Asked++;
            if (_answer(question.Buffer) is { } answer)
            {
                await _socket.SendAsync(answer, question.RemoteEndPoint, _stop.Token);
            }
        }
    }
}
