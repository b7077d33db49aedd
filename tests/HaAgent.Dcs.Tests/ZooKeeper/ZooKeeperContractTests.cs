using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using HaAgent.Dcs.Contracts;
using HaAgent.Model.Cluster;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.ZooKeeper;

namespace HaAgent.Dcs.Tests.ZooKeeper;

[Slow]
public sealed class ZooKeeperContractTests(SharedZooKeeper servers)
    : BackendContractTests,
        IClassFixture<SharedZooKeeper>
{
    private readonly JsonObject _section = new() { ["hosts"] = string.Join(',', servers.Value.Endpoints) };

    [Theory]
    [InlineData("digest", "auth:")]
    [InlineData("sasl", "sasl:agent")]
    public Task ProtectsNodesBelowChroot_WithAcl(string scheme, string principal) =>
        TestAsync(async () =>
        {
            _section["hosts"] += $"/{Scope}";
            _section["auth_data"] = new JsonObject { [scheme] = ZooKeeperServer.SaslCredential };
            _section["set_acls"] = new JsonObject { [principal] = new JsonArray("ALL") };
            Assert.Equal(LeaseOutcome.Held, (await StartAgent("a").AcquireAsync(null, Deadline, Cancellation)).Outcome);

            _section["auth_data"]![scheme] = "agent:wrong";
            var other = StartAgent("b");

            Assert.IsType<DcsReading.Unavailable>(await other.ReadFreshAsync(Deadline, Cancellation));
            Assert.Contains("zookeeper.auth_data", other.ConfigurationError?.Message, StringComparison.Ordinal);
        });

    [Fact]
    public Task NamesSizeAndLimit_WhenValueIsTooLarge() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");

            var outcome = await a.WriteAsync(DcsRecord.Config, new('x', 1_100_000), null, Deadline, Cancellation);

            Assert.Equal(WriteOutcome.Denied, outcome);
            Assert.Matches("1100000 bytes exceeds .*1048575", a.LastFailure);
            Assert.Equal(
                WriteOutcome.Written,
                await a.WriteAsync(DcsRecord.Config, new('x', 1_047_000), null, Deadline, Cancellation)
            );
        });

    [Fact]
    public Task ReportsNoRollback_WhenMemberNodeBecomesReadableAgain() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            var b = StartAgent("b");
            var path = $"/service/{Scope}/members/a";
            await a.WriteMemberAsync(MemberJson, Deadline, Cancellation);
            await servers.Value.SetReadableAsync(path, isReadable: false);
            var before = await ReadFreshAsync(b);

            await servers.Value.SetReadableAsync(path, isReadable: true);
            var after = await ReadFreshAsync(b);

            Assert.True(Assert.Single(before.Members).IsUnreadable);
            Assert.False(Assert.Single(after.Members).IsUnreadable);
            Assert.Equal(before.Epoch, after.Epoch);
        });

    [Fact]
    public Task UsesTlsAndTheGrantedTimeout() =>
        TestAsync(async () =>
        {
            using var directory = TempDirectory.Create("tls");
            var files = TestCertificates.Create(directory.Path);
            var port = Ports.Lease();
            var store = Path.Join(directory.Path, "store.pem");
            await File.WriteAllLinesAsync(
                store,
                new[] { files.ServerKey, files.ServerCertificate }.Select(File.ReadAllText),
                Cancellation
            );
            await using var server = await ZooKeeperServers.StartAsync(
                new(),
                "maxSessionTimeout=10000",
                $"secureClientPort={port}",
                "secureClientPortAddress=127.0.0.1",
                "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
                $"ssl.keyStore.location={store}",
                $"ssl.trustStore.location={files.CaCertificate}",
                "ssl.trustStore.type=PEM"
            );
            _section["hosts"] = $"127.0.0.1:{port}";
            _section["use_ssl"] = true;
            _section["cert"] = files.ClientCertificateWithKey;
            var untrusting = StartAgent("b");
            _section["cacert"] = files.CaCertificate;

            var held = await StartAgent("a").AcquireAsync(null, Deadline, Cancellation);

            Assert.True(held.GuaranteedFor == TimeSpan.FromSeconds(10), held.Detail);
            await WaitUntilAsync(() =>
                Task.FromResult(untrusting.LastFailure.Contains("TLS handshake", StringComparison.Ordinal))
            );
        });

    [Theory]
    [InlineData("127.0.0.1:1,", true)]
    [InlineData("", false)]
    public Task UsesReloadedHosts_OnlyIfOneServerRemains(string remaining, bool isUsed) =>
        TestAsync(async () =>
        {
            _section["hosts"] = "127.0.0.1:1";
            var agent = StartAgent("a");

            _section["hosts"] = remaining + servers.Value.Endpoints[0];
            await agent.ReloadAsync(CreateBackend(Scope, "a"), Cancellation);

            Assert.Equal(isUsed, await agent.ReadFreshAsync(Deadline, Cancellation) is DcsReading.Available);
        });

    [Fact]
    public Task WaitsForLastRenewal_WhenSessionEndsEarly() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            var b = StartAgent("b");
            await a.AcquireAsync(null, Deadline, Cancellation);
            await servers.Value.RevokeLeaseAsync((await servers.Value.ReadAsync($"/service/{Scope}/leader"))!);

            Assert.True((await ReadFreshAsync(b)).IsUnlocked);
            Assert.Equal(LeaseOutcome.NotHeld, (await b.AcquireAsync(null, Deadline, Cancellation)).Outcome);
            Assert.True((await a.RenewAsync(mayCreate: false, Deadline, Cancellation)).IsFree);
        });

    [Theory]
    [InlineData("485454502f312e31")]
    [InlineData("ffffffff")]
    [InlineData("0000002500000000")]
    [InlineData("000000020000")]
    [InlineData("00000014000000000000753000000000000000017fffffff")]
    public Task UsesNextServer_WhenResponseIsMalformed(string response) =>
        TestAsync(async () =>
        {
            using var listener = new TcpListener(IPAddress.Loopback, 0);
            listener.Start();
            _section["hosts"] = $"{listener.LocalEndpoint},{_section["hosts"]}";
            await using var client = CreateBackend(Scope, "").OpenForOperator(Clock);

            var read = ReadFreshAsync(client);
            using var socket = await listener.AcceptSocketAsync(Cancellation);
            await socket.SendAsync(Convert.FromHexString(response), Cancellation);

            Assert.True((await read).IsUnlocked);
        });

    protected override IDcsBackend CreateBackend(string scope, string memberName) =>
        DcsFactory.Create("zookeeper", _section, scope, "service", memberName);
}
