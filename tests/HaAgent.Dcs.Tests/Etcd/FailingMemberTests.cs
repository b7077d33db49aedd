using Etcdserverpb;
using Grpc.Core;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Tests.Support;
using HaAgent.Model.Cluster;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;

namespace HaAgent.Dcs.Tests.Etcd;

/// <summary>One of two addresses of a real etcd responds to one kind of request with an error.</summary>
[Slow]
public sealed class FailingMemberTests
{
    [Theory]
    [InlineData(StatusCode.FailedPrecondition, "etcdserver: rpc not supported for learner")]
    [InlineData(StatusCode.ResourceExhausted, "etcdserver: too many requests")]
    [InlineData(StatusCode.PermissionDenied, "etcdserver: permission denied")]
    [InlineData(StatusCode.Unimplemented, "unknown service")]
    public async Task UsesTheOtherAddress(StatusCode code, string message)
    {
        await using var etcd = await EtcdServers.StartAsync();
        await etcd.EnableAuthAsync("agent", "secret");
        Type[] requests =
        [
            typeof(AuthenticateRequest),
            typeof(RangeRequest),
            typeof(WatchRequest),
            typeof(LeaseKeepAliveRequest),
        ];
        foreach (var failing in requests)
        {
            var error = new GrpcStatus(code, message, GrpcOrigin.Server);
            await using var agent = EtcdTestAgent.StartWithChannelWrapper(
                "a",
                $"localhost:{etcd.Members[0].ClientPort},{etcd.Hosts}",
                timing: null,
                (url, channel) => url.Host == "localhost" ? new FailingChannel(channel, failing, error) : channel,
                new() { ["username"] = "agent", ["password"] = "secret" }
            );

            Assert.IsType<DcsReading.Available>(await agent.Dcs.ReadAsync(agent.Deadline, EtcdTestAgent.Cancellation));
            Assert.Equal(LeaseOutcome.Held, (await agent.AcquireAsync()).Outcome);
            Assert.Equal(LeaseOutcome.Held, (await agent.RenewAsync()).Outcome);
            await Eventually.HoldsAsync(
                $"the agent leaves the address that fails {failing.Name}",
                EtcdTestAgent.WaitTimeout,
                () => agent.Connection.Endpoints.Current.Address.Host != "localhost",
                EtcdTestAgent.Cancellation
            );
            await agent.ReleaseAsync();
        }
    }

    private sealed class FailingChannel(IGrpcChannel inner, Type failing, GrpcStatus error) : IGrpcChannel
    {
        public async Task<GrpcReply<TResponse>> UnaryAsync<TRequest, TResponse>(
            GrpcMethod<TRequest, TResponse> method,
            TRequest request,
            GrpcCallOptions call,
            CancellationToken cancellationToken
        )
            where TRequest : class
            where TResponse : class =>
            typeof(TRequest) == failing ? error : await inner.UnaryAsync(method, request, call, cancellationToken);

        public async Task<GrpcReply<IWatchStream>> WatchAsync(
            WatchRequest request,
            GrpcCallOptions call,
            CancellationToken cancellationToken
        ) => failing == typeof(WatchRequest) ? error : await inner.WatchAsync(request, call, cancellationToken);

        public void Dispose() => inner.Dispose();
    }
}
