namespace HaAgent.Hosting.Rest.AccessControl;

/// <summary>Endpoint metadata that states who may call an endpoint of the REST API.</summary>
internal enum AccessLevel
{
    /// <summary>
    /// The configured access rules apply. Without any, only the members' hosts may call the endpoint. The request is
    /// logged. This is the default for every method.
    /// </summary>
    Operator,

    /// <summary>
    /// Only the configured access rules apply, because the endpoint changes nothing, or verifies its caller itself.
    /// </summary>
    AnyHost,

    /// <summary>Like <see cref="AnyHost"/>, but a success is not logged, because a monitoring system polls.</summary>
    Monitoring,

    /// <summary>Like <see cref="AnyHost"/>, with the exceptions that keep a leader from being locked out.</summary>
    Failsafe,

    /// <summary>
    /// Any client may call the endpoint. It must not read a body, and must not change anything unless the request has a
    /// secret that the endpoint checks.
    /// </summary>
    Public,
}
