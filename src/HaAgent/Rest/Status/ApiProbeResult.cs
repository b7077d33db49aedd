namespace HaAgent.Rest.Status;

/// <summary>The result of probing a REST API address to find out which process listens there.</summary>
internal enum ApiProbeResult
{
    /// <summary>A timeout, a reset, no route, or no usable address.</summary>
    NoResponse,

    /// <summary>The connection was refused.</summary>
    Refused,

    /// <summary>The status document of this process.</summary>
    ThisProcess,

    /// <summary>The status document of another HaAgent or Patroni process.</summary>
    AnotherAgent,

    /// <summary>Any other HTTP response, or a failed TLS handshake.</summary>
    Unidentified,
}
