using System.Collections.Immutable;
using System.Text.Json.Nodes;

namespace HaAgent.Core.Settings;

/// <summary>A program of the operator that makes the first data directory of a new cluster, in place of initdb: <c>bootstrap.method</c>.</summary>
public sealed record BootstrapMethod
{
    private static readonly string[] Own =
    [
        "no_params",
        "keep_existing_recovery_conf",
        "recovery_conf",
        "scope",
        "datadir",
    ];

    public required string Name { get; init; }

    public required OperatorsProgram Program { get; init; }

    /// <summary><c>recovery_conf</c>: from where WAL comes, and where its replay ends. Empty: none is replayed but what the program has left.</summary>
    public JsonObject RecoveryConf { get; private init; } = [];

    /// <summary><c>keep_existing_recovery_conf</c>: the program writes the recovery settings itself.</summary>
    public bool KeepsRecoveryConf { get; private init; }

    /// <summary><c>no_params</c>: it is not told the scope and the data directory.</summary>
    private bool TakesOwnOptionsOnly { get; init; }

    public IEnumerable<string> Arguments(string scope, string dataDirectory) =>
        Program
            .Command.Skip(1)
            .Concat(TakesOwnOptionsOnly ? [] : [$"--scope={scope}", $"--datadir={dataDirectory}"])
            .Concat(Program.Options);

    /// <param name="bootstrap">The <c>bootstrap</c> section.</param>
    /// <returns>Null: initdb. So does a method that has no command.</returns>
    /// <exception cref="ConfigurationException">The command cannot be split into words.</exception>
    public static BootstrapMethod? Read(JsonObject? bootstrap)
    {
        if (
            ValueParsers.Text(bootstrap?["method"]) is not { Length: > 0 } name
            || name == "initdb"
            || bootstrap![name] is not JsonObject section
            || !Truthy.Is(section["command"])
        )
        {
            return null;
        }

        return new()
        {
            Name = name,
            Program = OperatorsProgram.Read(section, otherwise: "", Own, "bootstrap." + name),
            RecoveryConf = section["recovery_conf"]?.DeepClone() as JsonObject ?? [],
            KeepsRecoveryConf = Truthy.Is(section["keep_existing_recovery_conf"]),
            TakesOwnOptionsOnly = Truthy.Is(section["no_params"]),
        };
    }
}
