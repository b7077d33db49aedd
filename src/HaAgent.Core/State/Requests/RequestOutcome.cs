namespace HaAgent.Core.State.Requests;

/// <summary>How an operator request ended. The REST API converts the outcome to a status code.</summary>
public enum RequestOutcome
{
    /// <summary>The request succeeded.</summary>
    Done,

    /// <summary>The request was recorded and will be carried out later.</summary>
    Scheduled,

    /// <summary>
    /// The arguments of the request are not valid in the current mode of the cluster, for example during a pause.
    /// </summary>
    Invalid,

    /// <summary>There is no scheduled action to cancel.</summary>
    NotFound,

    /// <summary>An action of the same kind is already scheduled.</summary>
    Conflict,

    /// <summary>The cluster does not meet a condition of the request, such as having an eligible candidate.</summary>
    PreconditionFailed,

    /// <summary>The node does not permit the request in its current role, or while the cluster is paused.</summary>
    NotAllowed,

    /// <summary>The request needs <c>failsafe_mode</c>, which is off.</summary>
    FailsafeDisabled,

    /// <summary>The node cannot carry out the request at present, and nothing was done.</summary>
    Unavailable,

    /// <summary>The request was admitted, but it failed or timed out.</summary>
    Failed,

    /// <summary>The agent threw an exception while it carried out the request.</summary>
    InternalError,
}
