using System.Text.Json.Nodes;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Options;

/// <summary>Where <see cref="CommandSettings"/> may come from. Read from the local configuration only.</summary>
public sealed record CommandPolicy
{
    /// <summary>Only the refusal of an unprotected API names this key. <c>haagentctl</c> relies on that.</summary>
    public const string AllowUnauthenticatedKey = "allow_unauthenticated_commands";

    internal const string FromDcsKey = "commands_from_dcs";

    /// <summary>
    /// <c>haagent.allow_unauthenticated_commands</c>: an unprotected REST API accepts them from other hosts.
    /// </summary>
    public bool AllowsUnauthenticated { get; private init; }

    /// <summary><c>haagent.commands_from_dcs</c>: the dynamic configuration may hold them.</summary>
    public bool AllowsFromDcs { get; private init; } = true;

    private JsonObject? Bootstrap { get; init; }

    /// <param name="root">The local configuration.</param>
    /// <exception cref="ConfigurationException">One of the two settings is not a boolean.</exception>
    public static CommandPolicy Read(JsonObject root)
    {
        var section = root["haagent"] as JsonObject ?? [];
        return new CommandPolicy
        {
            AllowsUnauthenticated = RestAccessReader.Switch(section, "haagent", AllowUnauthenticatedKey) ?? false,
            AllowsFromDcs = RestAccessReader.Switch(section, "haagent", FromDcsKey) ?? true,
            Bootstrap = (root["bootstrap"] as JsonObject)?["dcs"] as JsonObject,
        };
    }

    /// <summary>The settings of a dynamic configuration that this node must not apply.</summary>
    /// <remarks>
    /// A value that equals the one in the local <c>bootstrap.dcs</c> is as trusted as the local file. The source of a
    /// standby cluster is always applied, because the cluster would promote itself without one.
    /// </remarks>
    public IEnumerable<CommandSetting> ForbiddenIn(JsonObject document) =>
        AllowsFromDcs
            ? []
            : CommandSettings.In(document).Where(setting => !setting.IsSourceAddress && !setting.IsIn(Bootstrap));
}
