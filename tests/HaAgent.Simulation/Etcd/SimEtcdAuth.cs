using System.Globalization;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using HaAgent.Dcs.Grpc;

namespace HaAgent.Simulation.Etcd;

/// <summary>
/// Simulates etcd's authentication with simple tokens. Authentication is disabled until <see cref="User"/> is set.
/// </summary>
internal sealed class SimEtcdAuth
{
    private int _generation = 1;
    private int _tokenCount;

    /// <summary>The only valid credentials, or null if authentication is disabled.</summary>
    public (string Name, string Password)? User { get; set; }

    /// <summary>Invalidates all tokens issued so far.</summary>
    public void ExpireTokens() => _generation++;

    public string NewToken() => string.Create(CultureInfo.InvariantCulture, $"{_generation}.{++_tokenCount}");

    /// <summary>
    /// Returns the error for a request, or null if the request is allowed. Keepalive, status and member list requests
    /// need no token.
    /// </summary>
    public GrpcStatus? Authorize(IMessage request, string? token) =>
        request switch
        {
            AuthenticateRequest when User is null => Error(
                StatusCode.FailedPrecondition,
                "authentication is not enabled"
            ),
            AuthenticateRequest login => User == (login.Name, login.Password)
                ? null
                : Error(StatusCode.InvalidArgument, "authentication failed, invalid user ID or password"),
            LeaseKeepAliveRequest or StatusRequest or MemberListRequest => null,
            _ when User is null => null,
            LeaseGrantRequest when token is null => null,
            _ when token is null => Error(StatusCode.InvalidArgument, "user name is empty"),
            _ => IsValid(token) ? null : Error(StatusCode.Unauthenticated, "invalid auth token"),
        };

    private bool IsValid(string token) =>
        token.StartsWith(string.Create(CultureInfo.InvariantCulture, $"{_generation}."), StringComparison.Ordinal);

    private static GrpcStatus Error(StatusCode code, string message) =>
        new(code, $"etcdserver: {message}", GrpcOrigin.Server);
}
