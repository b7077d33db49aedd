namespace HaAgent.Dcs.Etcd.V2;

/// <summary>
/// Whether a PostgreSQL cluster has keys in etcd's v2 key space, which is separate from the v3 key space and invisible
/// to v3 clients.
/// </summary>
public closed record V2KeysResult
{
    /// <summary>
    /// There are no v2 keys. Either an etcd member that serves the v2 API found none, or no member serves that API.
    /// </summary>
    public sealed record None : V2KeysResult;

    /// <summary>The cluster has v2 keys.</summary>
    /// <param name="Url">The URL that returned the keys.</param>
    public sealed record Found(string Url) : V2KeysResult;

    /// <summary>The check was inconclusive.</summary>
    public sealed record Unknown(string Reason) : V2KeysResult;
}
