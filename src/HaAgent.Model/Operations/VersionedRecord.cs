using HaAgent.Model.Formats;

namespace HaAgent.Model.Operations;

/// <summary>The whole value of a DCS key.</summary>
public abstract record VersionedRecord : ExtensibleRecord
{
    public int Version { get; set; } = FormatVersion.Current;

    public virtual bool IsSupported() => Version == FormatVersion.Current;
}
