using HaAgent.Rest;

namespace HaAgent.Naming;

/// <summary>Who wrote the DCS keys that have this member's name.</summary>
internal enum NameOwner
{
    Unknown,
    ThisNode,
    AnotherAgent,
}

/// <summary>What a starting agent knows about the keys that have its name. See docs/safety.md.</summary>
internal sealed record NameEvidence
{
    /// <summary>From the <c>api_url</c> in the member key.</summary>
    public required ApiAnswer Answer { get; init; }

    /// <summary>An earlier agent of this data directory recorded these keys' leases in the run directory.</summary>
    public bool AreLeasesRecorded { get; init; }

    /// <summary>The <c>api_url</c> is the one that this agent would publish. True for a copied file too.</summary>
    public bool IsConnectAddress { get; init; }

    /// <summary>The <c>api_url</c> is an address of this host that <c>restapi.listen</c> covers.</summary>
    public bool IsListenAddress { get; init; }

    /// <summary>This agent has bound <c>restapi.listen</c>.</summary>
    public bool IsApiListening { get; init; }

    /// <summary>The <c>conn_url</c> is an address on which this node's running PostgreSQL listens.</summary>
    public bool IsLocalServer { get; init; }

    /// <summary>Silence is never evidence: the other agent may be behind a firewall, or frozen.</summary>
    public NameOwner Owner =>
        Answer switch
        {
            ApiAnswer.ThisProcess => NameOwner.ThisNode,
            ApiAnswer.AnotherAgent => NameOwner.AnotherAgent,
            _ when AreLeasesRecorded => NameOwner.ThisNode,
            _ when IsListenAddress && IsApiListening => NameOwner.ThisNode,
            ApiAnswer.Refused when IsListenAddress || IsLocalServer => NameOwner.ThisNode,

            // At this agent's own connect_address it may be a proxy, or its own API that refuses its client certificate.
            ApiAnswer.Unidentified when !IsConnectAddress => NameOwner.AnotherAgent,
            _ => NameOwner.Unknown,
        };
}
