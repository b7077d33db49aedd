namespace HaAgent.Hosting.Rest.Status;

/// <summary>The result of probing a REST API address to find out which process listens there.</summary>
internal enum ApiProbeResult
{
    /// <summary>The probe timed out, the connection was reset, or there was no route or no usable address.</summary>
    NoResponse,

    /// <summary>The connection was refused.</summary>
    Refused,

    /// <summary>The response was the status document of this process.</summary>
    ThisProcess,

    /// <summary>The response was the status document of another HaAgent or Patroni process.</summary>
    AnotherAgent,

    /// <summary>
    /// A server is listening, but its response was not a status document or the TLS handshake failed.
    /// </summary>
    Unidentified,
}
