using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using HaAgent.Dcs.Grpc;

namespace HaAgent.Dcs.Etcd;

/// <summary>The unary gRPC methods of the etcd API that the client calls.</summary>
internal static class EtcdMethods
{
    /// <summary>
    /// etcd defines LeaseKeepAlive as a bidirectional stream. A stream with one request and one response is identical
    /// on the wire to a unary call.
    /// </summary>
    private static readonly Method<LeaseKeepAliveRequest, LeaseKeepAliveResponse> KeepAliveOnce = new(
        MethodType.Unary,
        "etcdserverpb.Lease",
        "LeaseKeepAlive",
        Marshallers.Create(request => request.ToByteArray(), LeaseKeepAliveRequest.Parser.ParseFrom),
        Marshallers.Create(answer => answer.ToByteArray(), LeaseKeepAliveResponse.Parser.ParseFrom)
    );

    public static readonly GrpcMethod<RangeRequest, RangeResponse> Range = new(
        (etcd, request, options) => new KV.KVClient(etcd).RangeAsync(request, options),
        answer => answer.Header
    );

    public static readonly GrpcMethod<PutRequest, PutResponse> Put = new(
        (etcd, request, options) => new KV.KVClient(etcd).PutAsync(request, options),
        answer => answer.Header
    );

    public static readonly GrpcMethod<DeleteRangeRequest, DeleteRangeResponse> DeleteRange = new(
        (etcd, request, options) => new KV.KVClient(etcd).DeleteRangeAsync(request, options),
        answer => answer.Header
    );

    public static readonly GrpcMethod<TxnRequest, TxnResponse> Txn = new(
        (etcd, request, options) => new KV.KVClient(etcd).TxnAsync(request, options),
        answer => answer.Header
    );

    public static readonly GrpcMethod<LeaseGrantRequest, LeaseGrantResponse> LeaseGrant = new(
        (etcd, request, options) => new Lease.LeaseClient(etcd).LeaseGrantAsync(request, options),
        answer => answer.Header
    );

    public static readonly GrpcMethod<LeaseKeepAliveRequest, LeaseKeepAliveResponse> LeaseKeepAlive = new(
        (etcd, request, options) => etcd.AsyncUnaryCall(KeepAliveOnce, host: null, options, request),
        answer => answer.Header
    );

    public static readonly GrpcMethod<LeaseTimeToLiveRequest, LeaseTimeToLiveResponse> LeaseTimeToLive = new(
        (etcd, request, options) => new Lease.LeaseClient(etcd).LeaseTimeToLiveAsync(request, options),
        answer => answer.Header
    );

    public static readonly GrpcMethod<MemberListRequest, MemberListResponse> MemberList = new(
        (etcd, request, options) => new Cluster.ClusterClient(etcd).MemberListAsync(request, options),
        answer => answer.Header
    );

    public static readonly GrpcMethod<StatusRequest, StatusResponse> Status = new(
        (etcd, request, options) => new Maintenance.MaintenanceClient(etcd).StatusAsync(request, options),
        answer => answer.Header
    );

    public static readonly GrpcMethod<AuthenticateRequest, AuthenticateResponse> Authenticate = new(
        (etcd, request, options) => new Auth.AuthClient(etcd).AuthenticateAsync(request, options),
        answer => answer.Header
    );
}
