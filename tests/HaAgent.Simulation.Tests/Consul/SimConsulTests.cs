using System.Net;
using HaAgent.Dcs.Consul.Client;
using HaAgent.Dcs.Consul.Options;
using HaAgent.Simulation.Consul;
using HaAgent.Simulation.Etcd;
using HaAgent.Simulation.Tests.Etcd;

namespace HaAgent.Simulation.Tests.Consul;

/// <summary>Checks the behavior of Consul 1.8.7 that the simulation must have and the contract does not show.</summary>
public sealed class SimConsulTests : IDisposable
{
    private readonly SimEtcdFixture _fixture = new(members: 3, isConsul: true);
    private readonly ConsulClient _client;

    public SimConsulTests()
    {
        var consul = new SimConsul(Servers, ConsulConsistency.Default);
        _client = new(consul.CreateOptions(_fixture.Client, "batman", "a"), _fixture.Clock);
        Advance(1);
    }

    private SimEtcd Servers => _fixture.Etcd;

    [Fact]
    public void RejectsTtlBelowMinimum() =>
        Assert.Contains("must be between [10s=", CreateSession("9s").Text, StringComparison.Ordinal);

    [Theory]
    [InlineData(false, 20)]
    [InlineData(true, 28)]
    public void ExpiresSessionAtTwiceItsTtl_CountedFromLastElection(bool hasElection, int expiry)
    {
        Assert.True(TryLock());
        Advance(8);
        if (hasElection)
        {
            Servers.Faults.ForceElection();
        }

        Advance(expiry - 8.1);
        Assert.NotNull(Servers.Find("/a"));
        Advance(0.8);
        Assert.Null(Servers.Find("/a"));
    }

    [Fact]
    public void DelaysLock_OnlyAfterSessionHasEnded()
    {
        Assert.True(TryLock());
        Assert.True(Transact("""{"Verb":"delete","Key":"a"}"""));
        Assert.True(TryLock());
        Servers.Faults.RevokeLeaseEarly("/a");
        Advance(14.9);
        Assert.False(TryLock());
        Advance(0.2);
        Assert.True(TryLock());
    }

    [Fact]
    public void KeepsSession_WhenLockedKeyIsOverwritten()
    {
        Assert.True(TryLock());
        Assert.True(Transact("""{"Verb":"set","Key":"a","Value":"eQ=="}"""));
        Put("edited");
        Assert.False(TryLock());
        Assert.Equal("edited", Servers.Find("/a")?.Value);
    }

    [Fact]
    public void AnswersOnlyStaleReads_WithoutQuorum()
    {
        Put("old");
        Servers.Faults.MakeStale(0);
        Servers.Faults.MakeStale(1);
        Assert.Equal(HttpStatusCode.OK, Send(new(HttpMethod.Get, "kv/?recurse&stale")).Status);
        Assert.Equal(HttpStatusCode.InternalServerError, Send(new(HttpMethod.Get, "kv/?recurse&consistent")).Status);
    }

    [Fact]
    public void EndsBlockingQueryWithOldKeys_WhenSnapshotIsRestored()
    {
        var old = Put("old");
        var snapshot = Servers.Keyspace.TakeSnapshot();
        var lost = Put("lost");
        _fixture.World.Time.After(TimeSpan.FromSeconds(1), () =>
            Servers.Faults.Restore(snapshot, keepsClusterId: true)
        );
        Assert.Equal(old, Send(new(HttpMethod.Get, $"kv/?recurse&index={lost}&wait=60s")).Index);
        Assert.True(Put("new") > lost);
    }

    public void Dispose() => _client.Dispose();

    private void Advance(double seconds) => _fixture.Advance(TimeSpan.FromSeconds(seconds));

    private long Put(string value)
    {
        Servers.Faults.Put("/a", value);
        Advance(1);
        return Servers.Find("/a")!.ModRevision;
    }

    private ConsulReply CreateSession(string ttl) =>
        Send(new(HttpMethod.Put, "session/create", $$"""{"TTL":"{{ttl}}","Behavior":"delete","Checks":[]}"""));

    private bool TryLock()
    {
        var session = CreateSession("10s").Parse(ConsulJson.Default.SessionJson).Value!.Id;
        return Transact($$"""{"Verb":"lock","Key":"a","Value":"eA==","Session":"{{session}}"}""");
    }

    private bool Transact(string operation) =>
        Send(new(HttpMethod.Put, "txn", $$"""[{"KV":{{operation}} }]""")).IsSuccess;

    private ConsulReply Send(ConsulRequest request)
    {
        ConsulReply? reply = null;
        _fixture.Run(async () =>
            reply = await _client.SendAsync(request, TimeSpan.FromSeconds(10), SimEtcdFixture.TestCancellation)
        );
        return reply!;
    }
}
