using System.Net;
using System.Net.Sockets;
using HaAgent.Configuration.Options;
using HaAgent.Core.State.Requests;
using HaAgent.Hosting.Rest.AccessControl;
using HaAgent.Hosting.Rest.PeerClient;
using HaAgent.Model.Cluster;
using HaAgent.Platform.Http;
using HaAgent.Shared.Agents;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Hosting.Tests.Rest.PeerClient;

/// <summary>Tests failsafe requests to a server whose key the leader has not pinned.</summary>
public sealed class KeyProofTests : IDisposable
{
    private const string Body = """{"name":"n2"}""";
    private const string OldKey = "0123";
    private static readonly BasicCredentials Credentials = new("admin", "secret");
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly TempDirectory _directory = TempDirectory.Create("proof");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("secret", true)]
    [InlineData("another", false)]
    [InlineData(null, false)]
    public async Task CountsThePromise_OnlyIfTheServerKnowsThePassword(string? serversPassword, bool isCounted)
    {
        await using var api = await StartAsync(serversPassword is null ? null : new("admin", serversPassword));
        using var peers = PeerClientFactory.Create(new() { Authentication = Credentials }, pinnedKey: OldKey);

        var response = Assert.Single(
            await peers.RequestFailsafeAsync([new(new("n1"), GetUrl(api))], Body, Timeout, Token)
        );

        Assert.Equal(isCounted, response.PromisedFor is not null);
    }

    [Theory]
    [InlineData("failsafe", true, 200)]
    [InlineData("failsafe", false, 401)]
    [InlineData("reload", true, 401)]
    public async Task AcceptsAProof_OnlyForFailsafeAndForItsOwnKey(string path, bool isOwnKey, int code)
    {
        await using var api = await StartAsync(Credentials);
        using var client = new AgentMemberClient(new(), new LongTimeoutClock(), NullLogger.Instance, Timeout);
        var proof = KeyProof.Compute(Credentials, isOwnKey ? api.Api.Tls.Current!.Key : OldKey);
        var request = new MemberRequest(HttpMethod.Post, path, Timeout, Body)
        {
            Credential = (KeyProof.Header, proof.Request),
        };

        var reply = await client.SendAsync(new Member { Name = new("n1"), ApiUrl = GetUrl(api) }, request, Token);

        Assert.Equal(code, reply.Status);
    }

    [Fact]
    public async Task SendsNoOtherAction_AndNamesTheCause()
    {
        await using var api = await StartAsync(Credentials);
        using var peers = PeerClientFactory.Create(new() { Authentication = Credentials });
        var member = new Member
        {
            Name = new("n1"),
            ApiUrl = GetUrl(api),
            TlsKey = OldKey,
        };

        var reply = await peers.PostAsync(member, "reload", "{}", Timeout);

        Assert.Equal((MemberFailure.Tls, true), (reply.Failure, reply.IsUnsent));
        Assert.Contains("not the one that the member has published", reply.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task DetectsAnotherKey_BeforeAnOutage(bool isPublished)
    {
        await using var api = await StartAsync(Credentials);
        using var peers = PeerClientFactory.Create(new() { Authentication = Credentials });
        var key = isPublished ? api.Api.Tls.Current!.Key : OldKey;
        var member = new Member
        {
            Name = new("n1"),
            ApiUrl = GetUrl(api),
            TlsKey = key,
        };

        Assert.Equal(!isPublished, await peers.HasUnpinnedKeyAsync(member, Timeout));
    }

    [Fact]
    public async Task LeavesKeyUnknown_WhenRequestTimesOut()
    {
        using var hanging = new TcpListener(IPAddress.Loopback, port: 0);
        hanging.Start();
        using var peers = PeerClientFactory.Create(new() { Authentication = Credentials });
        var member = new Member
        {
            Name = new("n1"),
            ApiUrl = $"https://{hanging.LocalEndpoint}/patroni",
            TlsKey = OldKey,
        };

        Assert.Null(await peers.HasUnpinnedKeyAsync(member, TimeSpan.FromMilliseconds(100)));
    }

    private static string GetUrl(TestApiServer api) => $"https://127.0.0.1:{api.Port}/patroni";

    private async Task<TestApiServer> StartAsync(BasicCredentials? credentials)
    {
        var files = TestCertificates.Create(_directory.Path);
        var api = await TestApiServer.StartAsync(
            NodeStatusBuilder.Replica(TestApiServer.Clock).WithSettings(settings => settings with { Failsafe = true }),
            TestApiServer.Options with
            {
                Authentication = credentials,
                Tls = new(files.ServerCertificate, files.ServerKey, null, null, null, ClientVerification.None),
            },
            clock: new LongTimeoutClock()
        );
        api.RequestQueue.Enqueued += () => api.RequestQueue.GetPending()[^1].Finish(RequestOutcome.Done, "Accepted");
        return api;
    }
}
