using System.Text.Json;
using System.Text.Json.Serialization;

namespace HaAgent.Model.Operations;

/// <summary>A JSON object in the DCS. An agent that rewrites it keeps the fields that a newer version added.</summary>
public abstract record ExtensibleRecord
{
    [JsonExtensionData]
    public Dictionary<string, JsonElement>? UnknownFields { get; set; }

    /// <summary>Ignores the unknown fields, so that a stored record equals the one that this version derives.</summary>
    public virtual bool Equals(ExtensibleRecord? other) => EqualityContract == other?.EqualityContract;

    public override int GetHashCode() => EqualityContract.GetHashCode();
}

/// <summary>The whole value of a DCS key.</summary>
public abstract record VersionedRecord : ExtensibleRecord
{
    /// <summary>
    /// Raise this only for a change that older agents must not ignore. They then leave the key alone.
    /// </summary>
    public const int CurrentVersion = 1;

    public int Version { get; set; } = CurrentVersion;

    public virtual bool IsSupported() => Version == CurrentVersion;
}
