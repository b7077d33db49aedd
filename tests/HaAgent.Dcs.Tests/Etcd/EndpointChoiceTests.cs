using Grpc.Core;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Etcd.Client;
using HaAgent.Dcs.Etcd.Options;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Records;
using HaAgent.Model.Values;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Dcs.Tests.Etcd;

/// <summary>Tests which endpoint the client uses after a failure. No request is sent.</summary>
public sealed class EndpointChoiceTests : IDisposable
{
    private static readonly Uri[] Addresses = [new("http://a:2379"), new("http://b:2379"), new("http://c:2379")];
    private static readonly GrpcStatus Timeout = GrpcStatus.TimedOut("no response");

    private readonly EtcdConnection _connection = new(
        new EtcdOptions
        {
            Endpoints = [.. Addresses],
            Keys = new DcsKeys("/service/", "demo"),
            Self = new NodeName("n1"),
        },
        CacheTiming.Default,
        TimeProvider.System,
        new Random(1),
        NullLogger.Instance
    );

    public void Dispose() => _connection.Dispose();

    [Fact]
    public void TriesEachEndpointInTurn_WhenAllFail() =>
        Assert.Equal(["b", "c", "a", "b"], [Fail(Timeout), Fail(Timeout), Fail(Timeout), Fail(Timeout)]);

    [Fact]
    public void SkipsEndpointThatHasJustFailed_WhenMemberListPutsItNext()
    {
        Assert.Equal("b", Fail(Timeout));
        _connection.Endpoints.UpdateFromMemberList(_connection.Endpoints.Current, [Addresses[0]], memberCount: 3);
        Assert.Equal("c", Fail(Timeout));
    }

    [Fact]
    public void KeepsEndpoint_WhenItReportedLeaderChangeDuringCall()
    {
        Assert.Equal("a", Fail(new(StatusCode.Unavailable, "etcdserver: leader changed", GrpcOrigin.Server)));
        Assert.Equal("a", Fail(Timeout));
    }

    [Fact]
    public void LeavesEndpoint_WhenItHasNoLeader() =>
        Assert.Equal("b", Fail(new(StatusCode.Unavailable, "etcdserver: no leader", GrpcOrigin.Server)));

    [Theory]
    [InlineData(30, "a")]
    [InlineData(5, "b")]
    public void CountsShortenedAttemptAsFailure_OnlyWithShortLease(int ttl, string expected)
    {
        _connection.Freshness.Timing = CacheTiming.Default with { Ttl = TimeSpan.FromSeconds(ttl) };
        _connection.ReportEndpointFailure(_connection.Endpoints.Current, Timeout, TimeSpan.FromSeconds(0.8));
        Assert.Equal(expected, _connection.Endpoints.Current.Address.Host);
    }

    /// <summary>Reports a failure of the current endpoint, and returns the host that is used next.</summary>
    private string Fail(GrpcStatus status)
    {
        _connection.ReportEndpointFailure(_connection.Endpoints.Current, status, TimeSpan.FromMinutes(1));
        return _connection.Endpoints.Current.Address.Host;
    }
}
