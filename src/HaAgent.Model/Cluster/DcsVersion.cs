using System.Globalization;

namespace HaAgent.Model.Cluster;

/// <summary>
/// The opaque version of a DCS key, which changes with each write of that key and of no other. Outside a DCS backend, a
/// version is only compared and printed.
/// </summary>
/// <remarks>
/// It need not be the token that the DCS compares. A conditional write must use a version from the same connection,
/// because a connection that was opened later may report a newer one for the same write.
/// </remarks>
public readonly record struct DcsVersion
{
    /// <summary>The version of a key that does not exist. It is older than every other version.</summary>
    public static readonly DcsVersion Absent;

    private readonly long _number;

    /// <param name="number">The position of the key's last write in the DCS's log; 0 if the key is absent.</param>
    public DcsVersion(long number) => _number = number;

    /// <summary>Returns whether the DCS assigned this version before <paramref name="other"/>.</summary>
    public bool IsOlderThan(DcsVersion other) => _number < other._number;

    /// <summary>Returns the number that was passed to the constructor. For DCS backends and for storage only.</summary>
    public long ToNumber() => _number;

    public override string ToString() => _number.ToString(CultureInfo.InvariantCulture);
}
