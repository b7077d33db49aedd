using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Settings;

/// <summary>An entry of <c>postgresql.create_replica_methods</c>: pg_basebackup or a custom command.</summary>
public sealed record ReplicaMethod
{
    public static readonly ReplicaMethod BaseBackup = new() { Name = "basebackup" };

    private static readonly string[] FlagKeys = ["keep_data", "no_leader", "no_master", "no_params"];

    private static readonly string[] GeneratedKeys = ["scope", "role", "datadir", "connstring"];

    public required string Name { get; init; }

    /// <summary>The custom command; null for <see cref="BaseBackup"/>.</summary>
    public MethodCommand? Invocation { get; private init; }

    /// <summary>Whether the existing data directory is kept for the method to reuse (<c>keep_data</c>).</summary>
    public bool KeepsData { get; private init; }

    /// <summary>Whether the method works without a running source server (<c>no_leader</c>).</summary>
    public bool NeedsNoSource { get; private init; }

    /// <summary>
    /// Whether to omit the <c>--scope</c>, <c>--role</c>, <c>--datadir</c> and <c>--connstring</c> arguments
    /// (<c>no_params</c>).
    /// </summary>
    public bool HasNoParams { get; private init; }

    /// <summary>Returns the arguments of the custom command; empty for pg_basebackup.</summary>
    /// <param name="connectionString">The connection string of the source server; empty if there is none.</param>
    public IEnumerable<string> BuildArguments(string scope, string dataDirectory, string connectionString)
    {
        if (Invocation is null)
        {
            return [];
        }

        var configured = Invocation.Command.Skip(1).Concat(Invocation.Options);
        if (HasNoParams)
        {
            return configured;
        }

        return
        [
            .. configured,
            $"--scope={scope}",
            "--role=replica",
            $"--datadir={dataDirectory}",
            $"--connstring={connectionString}",
        ];
    }

    /// <summary>
    /// Reads the methods in the order in which they are tried. If there is no valid method, returns only
    /// <see cref="BaseBackup"/>.
    /// </summary>
    /// <param name="postgresql">The <c>postgresql</c> section.</param>
    /// <param name="onError">Called for each malformed method, which is then skipped.</param>
    /// <param name="standbyCluster">
    /// The active <c>standby_cluster</c> section, if any. Its <c>create_replica_methods</c> overrides the one in
    /// <c>postgresql</c>.
    /// </param>
    public static ImmutableArray<ReplicaMethod> Read(
        JsonObject postgresql,
        Action<ConfigurationException> onError,
        JsonObject? standbyCluster = null
    )
    {
        ArgumentNullException.ThrowIfNull(postgresql);
        ArgumentNullException.ThrowIfNull(onError);
        var methods = ImmutableArray.CreateBuilder<ReplicaMethod>();
        var names = standbyCluster?["create_replica_methods"]
            ?? postgresql["create_replica_methods"]
            ?? postgresql["create_replica_method"];
        foreach (var name in ValueParsers.ParseList(names))
        {
            try
            {
                methods.Add(name == BaseBackup.Name ? BaseBackup : ReadCustom(name, postgresql[name] as JsonObject));
            }
            catch (ConfigurationException error)
            {
                onError(error);
            }
        }

        return methods.Count == 0 ? [BaseBackup] : methods.ToImmutable();
    }

    private static ReplicaMethod ReadCustom(string name, JsonObject? section)
    {
        var hasNoParams = PythonTruth.IsTruthy(section?["no_params"]);
        return new ReplicaMethod
        {
            Name = name,
            Invocation = MethodCommand.Read(
                section,
                defaultCommand: name,
                // As in Patroni, the flags are passed to the command as options unless no_params is set.
                reservedKeys: hasNoParams ? FlagKeys : GeneratedKeys,
                "postgresql." + name
            ),
            KeepsData = PythonTruth.IsTruthy(section?["keep_data"]),
            NeedsNoSource = PythonTruth.IsTruthy(section?["no_leader"] ?? section?["no_master"]),
            HasNoParams = hasNoParams,
        };
    }
}
