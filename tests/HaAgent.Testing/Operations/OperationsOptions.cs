namespace HaAgent.Testing.Operations;

/// <summary>The options of an <see cref="OperationsFixture"/>.</summary>
public sealed record OperationsOptions
{
    public bool UseSynchronousMode { get; init; }

    /// <summary>Whether <c>pg_wal</c> is a link to a directory outside the data directory.</summary>
    public bool UseWalDirectory { get; init; }

    /// <summary>Whether <see cref="OperationsFixture.Tablespace"/> exists and is the default tablespace.</summary>
    public bool UseTablespace { get; init; }

    /// <summary>Whether to use the <see cref="UpgradeTarget"/>. Otherwise, the installed programs suffice.</summary>
    public bool CanUpgrade { get; init; }
}
