using HaAgent.Dcs.Etcd.Endpoints;
using HaAgent.Dcs.Transport;

namespace HaAgent.Dcs.Etcd.Client;

/// <summary>One attempt of an operation on one etcd endpoint. All requests of the attempt share the deadline.</summary>
internal readonly record struct EtcdAttempt(EtcdEndpoint Endpoint, EtcdChannelKind Channel, DcsCall Call);

/// <summary>Whether a failed operation is retried.</summary>
internal enum EtcdRetryMode
{
    /// <summary>Make one attempt. If the endpoint fails, the next operation uses another endpoint.</summary>
    Once,

    /// <summary>Retry on each endpoint in rotation until the deadline.</summary>
    UntilDeadline,
}
