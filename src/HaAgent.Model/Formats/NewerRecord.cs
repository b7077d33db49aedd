namespace HaAgent.Model.Formats;

/// <summary>A DCS key or a file whose <see cref="FormatVersion"/> this agent does not know.</summary>
/// <param name="Location">The name of the key, or the path of the file.</param>
/// <param name="Version">The version as written. Safe to print.</param>
/// <remarks>
/// Such a record is never overwritten, and never counts as absent. It stops automatic promotions and deletions, because
/// it may forbid them.
/// </remarks>
public sealed record NewerRecord(string Location, string Version)
{
    /// <summary>The cause, as a clause without a final period.</summary>
    public string Cause =>
        $"{Location} has format version {Version}, but this HaAgent reads only version {FormatVersion.Current}";

    /// <summary>The cause and the remedy, without a final period.</summary>
    public string Message => $"{Cause}; install the HaAgent that wrote it, or delete it if no member runs that version";
}
