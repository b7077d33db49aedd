namespace HaAgent.Dcs.Consul.Options;

/// <summary>The consistency mode of a read.</summary>
/// <remarks>Consul HTTP API reference, "Consistency Modes".</remarks>
public enum ConsulConsistency
{
    /// <summary>The Consul leader answers without confirming that it still leads.</summary>
    Default,

    /// <summary>The Consul leader confirms with a quorum that it still leads.</summary>
    Consistent,

    /// <summary>Any Consul server answers, even without a quorum. The result can be arbitrarily old.</summary>
    Stale,
}
