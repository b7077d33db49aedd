using System.Collections.Immutable;
using System.Text.Json.Nodes;

namespace HaAgent.Core.Settings;

/// <summary>One way to make a replica, of <c>postgresql.create_replica_methods</c>: pg_basebackup, or a program of the operator.</summary>
public sealed record ReplicaMethod
{
    public static readonly ReplicaMethod BaseBackup = new() { Name = "basebackup" };

    private static readonly string[] Flags = ["keep_data", "no_leader", "no_params"];

    private static readonly string[] Generated = ["scope", "role", "datadir", "connstring"];

    public required string Name { get; init; }

    /// <summary>Null for <see cref="BaseBackup"/>.</summary>
    public OperatorsProgram? Program { get; private init; }

    /// <summary><c>keep_data</c>: it can use the files of an older copy, so they are left to it.</summary>
    public bool KeepsData { get; private init; }

    /// <summary><c>no_leader</c>: it can be used while no other server runs.</summary>
    public bool NeedsNoSource { get; private init; }

    /// <summary><c>no_params</c>: it is given the options of its section and nothing else.</summary>
    public bool TakesOwnOptionsOnly { get; private init; }

    /// <param name="connection">To the server that is to be copied; empty: there is none.</param>
    public IEnumerable<string> Arguments(string scope, string dataDirectory, string connection) =>
        Program is null ? []
        : TakesOwnOptionsOnly ? Program.Command.Skip(1).Concat(Program.Options)
        :
        [
            .. Program.Command.Skip(1),
            .. Program.Options,
            $"--scope={scope}",
            "--role=replica",
            $"--datadir={dataDirectory}",
            $"--connstring={connection}",
        ];

    /// <summary>In the order in which they are to be tried; never empty.</summary>
    /// <param name="postgresql">The <c>postgresql</c> section.</param>
    /// <param name="refuse">Told of each method that cannot be used as it is written; it is left out.</param>
    /// <param name="standbyCluster">The <c>standby_cluster</c> section, if it counts: it may name other methods of the same <c>postgresql</c> section.</param>
    public static ImmutableArray<ReplicaMethod> Read(
        JsonObject postgresql,
        Action<ConfigurationException> refuse,
        JsonObject? standbyCluster = null
    )
    {
        ArgumentNullException.ThrowIfNull(postgresql);
        ArgumentNullException.ThrowIfNull(refuse);
        var methods = ImmutableArray.CreateBuilder<ReplicaMethod>();
        foreach (
            var name in ValueParsers.List(
                standbyCluster?["create_replica_methods"]
                    ?? postgresql["create_replica_methods"]
                    ?? postgresql["create_replica_method"]
            )
        )
        {
            try
            {
                methods.Add(name == BaseBackup.Name ? BaseBackup : Custom(name, postgresql[name] as JsonObject));
            }
            catch (ConfigurationException mistake)
            {
                refuse(mistake);
            }
        }

        return methods.Count == 0 ? [BaseBackup] : methods.ToImmutable();
    }

    private static ReplicaMethod Custom(string name, JsonObject? section)
    {
        var takesOwnOptionsOnly = Truthy.Is(section?["no_params"]);
        return new()
        {
            Name = name,
            Program = OperatorsProgram.Read(
                section,
                otherwise: name,
                own: takesOwnOptionsOnly ? Flags : Generated,
                "postgresql." + name
            ),
            KeepsData = Truthy.Is(section?["keep_data"]),
            NeedsNoSource = Truthy.Is(section?["no_leader"]),
            TakesOwnOptionsOnly = takesOwnOptionsOnly,
        };
    }
}
