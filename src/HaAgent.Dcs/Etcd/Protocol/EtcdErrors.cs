using Etcdserverpb;
using Grpc.Core;
using HaAgent.Dcs.Grpc;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;

namespace HaAgent.Dcs.Etcd.Protocol;

/// <summary>
/// Classifies the status of etcd calls. The outcome of a call never depends on message texts, because they differ
/// between versions of etcd and between proxies.
/// </summary>
internal static class EtcdErrors
{
    public static EtcdStatusKind Classify(GrpcStatus status) =>
        status switch
        {
            { Code: StatusCode.OK } => EtcdStatusKind.Ok,
            { Origin: GrpcOrigin.Unconfirmed } => EtcdStatusKind.RetrySameEndpoint,
            { Origin: not GrpcOrigin.Server } => EtcdStatusKind.RetryOtherEndpoint,

            // Of the requests that this client sends, only those with a lease ID can return NotFound.
            { Code: StatusCode.NotFound } => EtcdStatusKind.LeaseNotFound,

            // etcd returns Unauthenticated for "invalid auth token", and InvalidArgument for "user name is empty" and
            // "revision of auth store is old". PermissionDenied may mean that the token was issued before the role was
            // granted.
            { Code: StatusCode.Unauthenticated or StatusCode.InvalidArgument or StatusCode.PermissionDenied } =>
                EtcdStatusKind.NeedsLogin,

            {
                Code: StatusCode.ResourceExhausted
                    or StatusCode.OutOfRange
                    or StatusCode.Unimplemented
                    or StatusCode.AlreadyExists
            } => EtcdStatusKind.Refused,

            // The remaining codes include Unavailable, DeadlineExceeded (the etcd member has lost its quorum or its
            // leader), Unknown ("not a primary lessor") and FailedPrecondition (a learner, since etcd 3.6).
            _ => EtcdStatusKind.RetryOtherEndpoint,
        };

    /// <summary>
    /// Returns whether a member has aborted a read because it has learned of a new Raft leader. This is only a hint for
    /// the choice of an endpoint.
    /// </summary>
    public static bool IsLeaderChange(GrpcStatus status) =>
        status.Origin == GrpcOrigin.Server
        && status.Code == StatusCode.Unavailable
        && status.Message.Contains("etcdserver: leader changed", StringComparison.Ordinal);

    /// <summary>Returns whether a server has rejected the request or its credentials.</summary>
    public static bool IsRefusal(GrpcStatus status) =>
        Classify(status) is EtcdStatusKind.Refused or EtcdStatusKind.NeedsLogin;

    /// <summary>
    /// Returns whether another member might accept a refused request. One member can be overloaded or misconfigured,
    /// but the alarm <c>NOSPACE</c> applies to all. This is only a hint for the choice of an endpoint.
    /// </summary>
    public static bool MayBeRefusalOfOneMember(GrpcStatus status) =>
        IsRefusal(status) && !status.Message.Contains("database space exceeded", StringComparison.Ordinal);

    /// <summary>
    /// Returns whether a request has exceeded <c>--max-request-bytes</c>. Only the text distinguishes etcd's error from
    /// a missing login, and that of its gRPC library from a full database. The request has failed in either case.
    /// </summary>
    public static bool IsTooLarge(GrpcStatus status) =>
        IsRefusal(status)
        && (
            status.Message.Contains("request is too large", StringComparison.Ordinal)
            || status.Message.Contains("larger than max", StringComparison.Ordinal)
        );

    /// <summary>Returns a refusal that names the size and the limit. etcd does not report its limit.</summary>
    public static GrpcStatus RefuseSize(int bytes) =>
        new(
            StatusCode.ResourceExhausted,
            $"the request of {bytes} bytes exceeds etcd's --max-request-bytes, which is 1572864 by default",
            GrpcOrigin.Server
        );

    /// <summary>Returns whether <c>etcd grpc-proxy</c> has listed itself, which it does without a header.</summary>
    public static bool IsFromGrpcProxy(MemberListResponse? list) => list is { Header: null };

    /// <remarks>
    /// The proxy renews leases on its own stream, and can answer a keepalive with the response to an earlier one. The
    /// primary would then rely on its lease for too long.
    /// </remarks>
    public static ConfigurationException RefuseGrpcProxy(string section, Uri address) =>
        new(
            $"{section}: {address.Authority} is etcd's gRPC proxy (etcd grpc-proxy), which is not supported. List etcd's members, or use a proxy that forwards TCP."
        );

    public static DcsFailure ToDcsFailure(GrpcStatus status) =>
        status.Origin switch
        {
            GrpcOrigin.Deadline => DcsFailure.TimedOut,
            GrpcOrigin.Transport when status.IsDnsFailure => DcsFailure.NameResolution,
            GrpcOrigin.Transport => DcsFailure.Unreachable,
            _ => status.Code == StatusCode.DeadlineExceeded ? DcsFailure.TimedOut : DcsFailure.Inconclusive,
        };
}
