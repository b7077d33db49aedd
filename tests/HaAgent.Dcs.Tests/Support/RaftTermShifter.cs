using Etcdserverpb;
using HaAgent.Dcs.Grpc;

namespace HaAgent.Dcs.Tests.Support;

/// <summary>Changes the Raft term in etcd's responses, to simulate a lagging member or an election.</summary>
internal sealed class RaftTermShifter
{
    /// <summary>Returns the number to add to the Raft term, given the endpoint and the response.</summary>
    public Func<Uri, object, long> Shift { get; set; } = (_, _) => 0;

    public IGrpcChannel Wrap(Uri address, IGrpcChannel channel) => new ShiftingChannel(this, address, channel);

    private sealed class ShiftingChannel(RaftTermShifter shifter, Uri address, IGrpcChannel inner) : IGrpcChannel
    {
        public async Task<GrpcReply<TResponse>> UnaryAsync<TRequest, TResponse>(
            GrpcMethod<TRequest, TResponse> method,
            TRequest request,
            GrpcCallOptions call,
            CancellationToken cancellationToken
        )
            where TRequest : class
            where TResponse : class
        {
            var reply = await inner.UnaryAsync(method, request, call, cancellationToken);
            if (reply.Message is { } response && method.GetHeader(response) is { } header)
            {
                header.RaftTerm = (ulong)((long)header.RaftTerm + shifter.Shift(address, response));
            }

            return reply;
        }

        public Task<GrpcReply<IWatchStream>> WatchAsync(
            WatchRequest request,
            GrpcCallOptions call,
            CancellationToken cancellationToken
        ) => inner.WatchAsync(request, call, cancellationToken);

        public void Dispose() => inner.Dispose();
    }
}
