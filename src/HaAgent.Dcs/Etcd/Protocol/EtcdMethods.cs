using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using HaAgent.Dcs.Grpc;

namespace HaAgent.Dcs.Etcd.Protocol;

/// <summary>The unary gRPC methods of the etcd API that the client calls.</summary>
internal static class EtcdMethods
{
    /// <summary>
    /// LeaseKeepAlive, declared as a unary method. etcd defines it as a bidirectional stream, but a stream with one
    /// request and one response is identical on the wire to a unary call.
    /// </summary>
    private static readonly Method<LeaseKeepAliveRequest, LeaseKeepAliveResponse> UnaryKeepAlive = new(
        MethodType.Unary,
        "etcdserverpb.Lease",
        "LeaseKeepAlive",
        Marshallers.Create(request => request.ToByteArray(), LeaseKeepAliveRequest.Parser.ParseFrom),
        Marshallers.Create(response => response.ToByteArray(), LeaseKeepAliveResponse.Parser.ParseFrom)
    );

    public static readonly GrpcMethod<RangeRequest, RangeResponse> Range = new(
        (invoker, request, options) => new KV.KVClient(invoker).RangeAsync(request, options),
        response => response.Header
    );

    public static readonly GrpcMethod<DeleteRangeRequest, DeleteRangeResponse> DeleteRange = new(
        (invoker, request, options) => new KV.KVClient(invoker).DeleteRangeAsync(request, options),
        response => response.Header
    );

    public static readonly GrpcMethod<TxnRequest, TxnResponse> Txn = new(
        (invoker, request, options) => new KV.KVClient(invoker).TxnAsync(request, options),
        response => response.Header
    );

    public static readonly GrpcMethod<LeaseGrantRequest, LeaseGrantResponse> LeaseGrant = new(
        (invoker, request, options) => new Lease.LeaseClient(invoker).LeaseGrantAsync(request, options),
        response => response.Header
    );

    public static readonly GrpcMethod<LeaseKeepAliveRequest, LeaseKeepAliveResponse> LeaseKeepAlive = new(
        (invoker, request, options) => invoker.AsyncUnaryCall(UnaryKeepAlive, host: null, options, request),
        response => response.Header
    );

    public static readonly GrpcMethod<LeaseTimeToLiveRequest, LeaseTimeToLiveResponse> LeaseTimeToLive = new(
        (invoker, request, options) => new Lease.LeaseClient(invoker).LeaseTimeToLiveAsync(request, options),
        response => response.Header
    );

    public static readonly GrpcMethod<MemberListRequest, MemberListResponse> MemberList = new(
        (invoker, request, options) => new Cluster.ClusterClient(invoker).MemberListAsync(request, options),
        response => response.Header
    );

    public static readonly GrpcMethod<StatusRequest, StatusResponse> Status = new(
        (invoker, request, options) => new Maintenance.MaintenanceClient(invoker).StatusAsync(request, options),
        response => response.Header
    );

    public static readonly GrpcMethod<AlarmRequest, AlarmResponse> Alarm = new(
        (invoker, request, options) => new Maintenance.MaintenanceClient(invoker).AlarmAsync(request, options),
        response => response.Header
    );

    public static readonly GrpcMethod<AuthenticateRequest, AuthenticateResponse> Authenticate = new(
        (invoker, request, options) => new Auth.AuthClient(invoker).AuthenticateAsync(request, options),
        response => response.Header
    );
}
