namespace HaAgent.Hosting.Rest.AccessControl;

/// <summary>Where the client of a connection runs and, if that is this host, as which user.</summary>
internal enum Caller
{
    /// <summary>A process of another user on this host, or one whose user cannot be determined.</summary>
    OtherLocalUser,

    /// <summary>A process of <c>root</c> or of the agent's user, both of which can already run any command.</summary>
    Administrator,

    /// <summary>A client on another host, or in another network namespace.</summary>
    Remote,
}
