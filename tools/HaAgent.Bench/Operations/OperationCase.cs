using HaAgent.Testing.Operations;

namespace HaAgent.Bench.Operations;

/// <summary>One row of the operations benchmark.</summary>
/// <param name="Scale">pgbench's scale factor.</param>
/// <param name="Note">What the case does and checks.</param>
internal sealed record OperationCase(
    string Name,
    int Scale,
    Func<OperationRun, Task<OperationResult>> RunAsync,
    string Note
)
{
    public static IReadOnlyList<OperationCase> All { get; } =
    [
        new(
            "rollout",
            Scale: 10,
            run => run.RollOutAsync(),
            "rollout: adds pg_stat_statements to shared_preload_libraries. Every member must load it."
        ),
        new(
            "typo",
            Scale: 10,
            run => run.RollOutTypoAsync(),
            "typo: misspells pg_stat_statements. The rollout must fail and leave the primary's postmaster untouched."
        ),
        Upgrade(scale: 10),
        Upgrade(scale: 100),
        Upgrade(scale: 10, tables: 10_000) with
        {
            Name = "upgrade-10000-tables",
        },
        new(
            "restore",
            Scale: 10,
            run => run.RestoreAsync(),
            "restore: returns to a time after a backup and a switchover. Every member must have exactly the marker rows of that time."
        ),
    ];

    public bool IsUpgrade { get; private init; }

    public static OperationCase? Find(string name) => All.FirstOrDefault(operation => operation.Name == name);

    private static OperationCase Upgrade(int scale, int tables = 0) =>
        new(
            $"upgrade-{scale}",
            scale,
            run => run.UpgradeAsync(tables),
            $"upgrade: every member must run PostgreSQL {UpgradeTarget.Major}. The duration includes the replicas and a new full backup."
        )
        {
            IsUpgrade = true,
        };
}
