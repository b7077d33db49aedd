using Grpc.Core;

namespace HaAgent.Dcs.Grpc;

/// <summary>Who made a status. Only a status of the server itself can prove anything.</summary>
internal enum GrpcOrigin
{
    /// <summary>Sent by the server in <c>grpc-status</c>.</summary>
    Server,

    /// <summary>Our own deadline passed.</summary>
    Deadline,

    /// <summary>No connection, or it broke.</summary>
    Transport,

    /// <summary>An answer that we do not believe, because its member is behind the others.</summary>
    Stale,

    /// <summary>An answer that is correct but does not confirm what the call asked for.</summary>
    Unconfirmed,
}

/// <summary>How a call ended.</summary>
/// <param name="Message">For people. The program never decides by these words.</param>
internal readonly record struct GrpcStatus(StatusCode Code, string Message, GrpcOrigin Origin)
{
    public static readonly GrpcStatus Ok = new(StatusCode.OK, "", GrpcOrigin.Server);

    public bool IsOk => Code == StatusCode.OK;

    public static GrpcStatus TimedOut(string what) => new(StatusCode.DeadlineExceeded, what, GrpcOrigin.Deadline);

    public static GrpcStatus Broken(string what) => new(StatusCode.Unavailable, what, GrpcOrigin.Transport);

    public static GrpcStatus StaleMember(string what) => new(StatusCode.Unavailable, what, GrpcOrigin.Stale);

    public static GrpcStatus Unconfirmed(string what) => new(StatusCode.Aborted, what, GrpcOrigin.Unconfirmed);

    /// <summary>The same, with the name of who it is about.</summary>
    public GrpcStatus From(object server) => this with { Message = $"{server}: {Message}" };

    public override string ToString() =>
        Origin switch
        {
            GrpcOrigin.Server => Message.Length == 0 ? $"status {Code}" : $"status {Code} ({Message})",
            _ => Message,
        };
}

/// <summary>A call's message, or the status that came instead of it.</summary>
/// <param name="Message">Not null exactly when the status is OK.</param>
internal readonly record struct GrpcReply<T>(GrpcStatus Status, T? Message)
    where T : class
{
    public static GrpcReply<T> Of(T message) => new(GrpcStatus.Ok, message);

    public static GrpcReply<T> Failed(GrpcStatus status) => new(status, null);

    public bool IsOk => Message is not null;
}
