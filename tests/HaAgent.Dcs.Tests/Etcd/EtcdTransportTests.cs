using System.Net.Sockets;
using System.Text.Json.Nodes;
using HaAgent.Dcs.Tests.Support;
using HaAgent.Model.Cluster;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;

namespace HaAgent.Dcs.Tests.Etcd;

/// <summary>Tests TLS, IPv6 and authentication against a real etcd.</summary>
public sealed class EtcdTransportTests : IDisposable
{
    /// <summary>For calls that cannot succeed, and that the client may retry until their deadline.</summary>
    private static readonly TimeSpan FailingCallTimeout = TimeSpan.FromSeconds(3);

    private readonly TempDirectory _directory = TempDirectory.Create("tls");

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("127.0.0.1", false)]
    [InlineData("localhost", true)]
    public async Task ConnectsOverTlsWithClientCertificate(string host, bool keyInCertificateFile)
    {
        var certificates = TestCertificates.Create(_directory.Path);
        await using var etcd = await EtcdServers.StartAsync(new() { Certificates = certificates });
        var section = TlsSection(certificates.CaCertificate);
        section["hosts"] = $"{host}:{etcd.Members[0].ClientPort}";
        section["cert"] = keyInCertificateFile ? certificates.ClientCertificateWithKey : certificates.ClientCertificate;
        section["key"] = keyInCertificateFile ? null : certificates.ClientKey;
        await using var agent = await EtcdTestAgent.StartReadyAsync("a", "", section: section);
        Assert.Equal(LeaseOutcome.Held, (await agent.AcquireAsync()).Outcome);
        Assert.Equal(LeaseOutcome.Held, (await agent.RenewAsync()).Outcome);
    }

    [Fact]
    public async Task RejectsServer_WhenSignedByAnotherCa()
    {
        var certificates = TestCertificates.Create(_directory.Path);
        var other = TestCertificates.Create(_directory.GetFilePath("other"));
        await using var etcd = await EtcdServers.StartAsync(new() { Certificates = certificates });
        var section = TlsSection(other.CaCertificate);
        section["cert"] = certificates.ClientCertificateWithKey;
        await using var agent = EtcdTestAgent.Start("a", etcd.Hosts, section: section);
        agent.CallTimeout = FailingCallTimeout;
        Assert.Equal(LeaseOutcome.Unknown, (await agent.AcquireAsync()).Outcome);
        Assert.IsType<DcsReading.Unavailable>(agent.Dcs.Latest);
        await Eventually.HoldsAsync(
            "the failure mentions the CA",
            EtcdTestAgent.WaitTimeout,
            () => agent.Dcs.LastFailure.Contains("not signed by a trusted CA", StringComparison.Ordinal),
            EtcdTestAgent.Cancellation
        );

        // A call without enough time for the handshake must not replace the cause.
        await agent.Dcs.ReadFreshAsync(
            agent.Deadline - agent.CallTimeout + TimeSpan.FromMilliseconds(1),
            EtcdTestAgent.Cancellation
        );
        Assert.Contains("not signed by a trusted CA", agent.Dcs.LastFailure, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Fails_WhenRequiredClientCertificateIsMissing()
    {
        var certificates = TestCertificates.Create(_directory.Path);
        await using var etcd = await EtcdServers.StartAsync(new() { Certificates = certificates });
        await using var agent = EtcdTestAgent.Start("a", etcd.Hosts, section: TlsSection(certificates.CaCertificate));
        agent.CallTimeout = FailingCallTimeout;
        Assert.Equal(LeaseOutcome.Unknown, (await agent.AcquireAsync()).Outcome);
        await Eventually.HoldsAsync(
            "the failure mentions the certificate",
            EtcdTestAgent.WaitTimeout,
            () => agent.Dcs.LastFailure.Contains("certificate", StringComparison.Ordinal),
            cancellationToken: EtcdTestAgent.Cancellation
        );
    }

    [Fact]
    public async Task ConnectsOverIPv6()
    {
        Assert.SkipUnless(Socket.OSSupportsIPv6 && File.Exists("/proc/net/if_inet6"), "This machine has no IPv6.");
        await using var etcd = await EtcdServers.StartAsync(new() { Address = "::1" });
        Assert.StartsWith("[::1]:", etcd.Hosts, StringComparison.Ordinal);
        await using var agent = await EtcdTestAgent.StartReadyAsync("a", etcd.Hosts);
        Assert.Equal(LeaseOutcome.Held, (await agent.AcquireAsync()).Outcome);
    }

    [Fact]
    public async Task LogsInAgain_AfterAuthChangeOrEtcdRestart()
    {
        await using var etcd = await EtcdServers.StartAsync();
        await EtcdCtl.RunAsync(etcd.Hosts, "user", "add", "root:secret");
        await EtcdCtl.RunAsync(etcd.Hosts, "user", "grant-role", "root", "root");
        await EtcdCtl.RunAsync(etcd.Hosts, "auth", "enable");
        await using var agent = await EtcdTestAgent.StartReadyAsync(
            "a",
            etcd.Hosts,
            section: RootUserSection("secret")
        );
        Assert.Equal(LeaseOutcome.Held, (await agent.AcquireAsync()).Outcome);

        // A new auth revision invalidates all existing tokens.
        await EtcdCtl.RunAsync(etcd.Hosts, "--user", "root:secret", "user", "add", "other:other");
        Assert.Equal(LeaseOutcome.Held, (await agent.RenewAsync()).Outcome);
        Assert.Equal(WriteOutcome.Written, await agent.WriteAsync(DcsRecord.Config, """{"ttl":30}"""));

        // A restart also invalidates them, because etcd keeps its default "simple" tokens in memory.
        await etcd.Members[0].KillAsync();
        etcd.Members[0].Start();
        await etcd.WaitUntilHealthyAsync();
        Assert.Equal(LeaseOutcome.Held, (await agent.RenewAsync()).Outcome);
        await Eventually.HoldsAsync(
            "the cache to be current",
            EtcdTestAgent.WaitTimeout,
            () => agent.Dcs.Latest is DcsReading.Available { Cluster.Config: not null },
            EtcdTestAgent.Cancellation
        );
    }

    [Fact]
    public async Task ReportsWrongPasswordWithoutRevealingIt()
    {
        await using var etcd = await EtcdServers.StartAsync();
        await EtcdCtl.RunAsync(etcd.Hosts, "user", "add", "root:secret");
        await EtcdCtl.RunAsync(etcd.Hosts, "user", "grant-role", "root", "root");
        await EtcdCtl.RunAsync(etcd.Hosts, "auth", "enable");
        await using var agent = EtcdTestAgent.Start("a", etcd.Hosts, section: RootUserSection("hush-hush"));
        agent.CallTimeout = FailingCallTimeout;
        Assert.Equal(LeaseOutcome.Unknown, (await agent.AcquireAsync()).Outcome);
        await Eventually.HoldsAsync(
            "the notice",
            EtcdTestAgent.WaitTimeout,
            () => agent.Dcs.Notices.Any(notice => notice.Contains("'root'", StringComparison.Ordinal)),
            EtcdTestAgent.Cancellation
        );
        Assert.DoesNotContain(agent.Dcs.Notices, notice => notice.Contains("hush-hush", StringComparison.Ordinal));
        Assert.DoesNotContain("hush-hush", agent.Dcs.LastFailure, StringComparison.Ordinal);
    }

    [Fact]
    public async Task StopsWatchAndConnections_WhenDisposed()
    {
        await using var etcd = await EtcdServers.StartAsync();
        var agent = await EtcdTestAgent.StartReadyAsync("a", etcd.Hosts);
        await agent.AcquireAsync();
        await agent.DisposeAsync();
        await agent.DisposeAsync();
        agent.ClearNotifications();
        await EtcdCtl.RunAsync(etcd.Hosts, "put", "/service/batman/leader", "other");
        var stopped = await agent.Dcs.ReadFreshAsync(
            agent.Deadline - agent.CallTimeout + TimeSpan.FromSeconds(1),
            EtcdTestAgent.Cancellation
        );
        Assert.IsType<DcsReading.Unavailable>(stopped);
        Assert.False(agent.WasNotifiedOf(DcsChange.Leader));
    }

    private static JsonObject TlsSection(string caFile) => new() { ["protocol"] = "https", ["cacert"] = caFile };

    private static JsonObject RootUserSection(string password) =>
        new() { ["username"] = "root", ["password"] = password };
}
