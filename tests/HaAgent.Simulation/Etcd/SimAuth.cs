using System.Globalization;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using HaAgent.Dcs.Grpc;

namespace HaAgent.Simulation.Etcd;

/// <summary>etcd's authentication with simple tokens; off until a user is set.</summary>
internal sealed class SimAuth
{
    private int _generation = 1;
    private int _tokens;

    /// <summary>Null: everybody may do everything.</summary>
    public (string Name, string Password)? User { get; set; }

    /// <summary>No token given before this is valid any more.</summary>
    public void ExpireTokens() => _generation++;

    public string NewToken() => string.Create(CultureInfo.InvariantCulture, $"{_generation}.{++_tokens}");

    /// <summary>Null when the request may pass. Keepalives, the version and the list of members are for everybody.</summary>
    public GrpcStatus? Judge(IMessage request, string? token) =>
        request switch
        {
            AuthenticateRequest when User is null => Refused(
                StatusCode.FailedPrecondition,
                "authentication is not enabled"
            ),
            AuthenticateRequest login => User == (login.Name, login.Password)
                ? null
                : Refused(StatusCode.InvalidArgument, "authentication failed, invalid user ID or password"),
            LeaseKeepAliveRequest or StatusRequest or MemberListRequest => null,
            _ when User is null => null,
            LeaseGrantRequest when token is null => null,
            _ when token is null => Refused(StatusCode.InvalidArgument, "user name is empty"),
            _ => IsValid(token) ? null : Refused(StatusCode.Unauthenticated, "invalid auth token"),
        };

    private bool IsValid(string token) =>
        token.StartsWith(string.Create(CultureInfo.InvariantCulture, $"{_generation}."), StringComparison.Ordinal);

    private static GrpcStatus Refused(StatusCode code, string why) =>
        new(code, $"etcdserver: {why}", GrpcOrigin.Server);
}
