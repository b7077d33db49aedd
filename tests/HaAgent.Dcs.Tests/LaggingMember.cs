using Etcdserverpb;
using HaAgent.Dcs.Grpc;

namespace HaAgent.Dcs.Tests;

/// <summary>Changes the Raft term in etcd's responses, to simulate a lagging member or an election.</summary>
internal sealed class LaggingMember
{
    /// <summary>Returns the number to add to the Raft term, given the endpoint and the response.</summary>
    public Func<Uri, object, long> Shift { get; set; } = (_, _) => 0;

    public IGrpcChannel Wrap(Uri address, IGrpcChannel channel) => new Channel(this, address, channel);

    private sealed class Channel(LaggingMember member, Uri address, IGrpcChannel inner) : IGrpcChannel
    {
        public async Task<GrpcReply<TResponse>> UnaryAsync<TRequest, TResponse>(
            GrpcMethod<TRequest, TResponse> method,
            TRequest request,
            GrpcCall call,
            CancellationToken stop
        )
            where TRequest : class
            where TResponse : class
        {
            var reply = await inner.UnaryAsync(method, request, call, stop);
            if (reply.Message is { } answer && method.Header(answer) is { } header)
            {
                header.RaftTerm = (ulong)((long)header.RaftTerm + member.Shift(address, answer));
            }

            return reply;
        }

        public Task<GrpcReply<IWatchStream>> WatchAsync(WatchRequest request, GrpcCall call, CancellationToken stop) =>
            inner.WatchAsync(request, call, stop);

        public void Dispose() => inner.Dispose();
    }
}
