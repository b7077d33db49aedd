namespace HaAgent.Model.Values;

/// <summary>The result of connecting to a PostgreSQL server on another host.</summary>
public enum RemoteServerState
{
    /// <summary>The server accepts writes.</summary>
    Primary,

    /// <summary>The server is in recovery.</summary>
    Standby,

    /// <summary>The connection was refused: nothing listens on the port.</summary>
    Stopped,

    /// <summary>A timeout or another network error. A server may be running.</summary>
    Unreachable,

    /// <summary>A server is running, but it rejected the login or the query, or belongs to another cluster.</summary>
    Rejected,
}
