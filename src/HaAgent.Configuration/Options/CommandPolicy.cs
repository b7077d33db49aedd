using System.Text.Json.Nodes;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;

namespace HaAgent.Configuration.Options;

/// <summary>
/// Controls who may change the command settings, which are the settings that can make a node run a command
/// (<see cref="CommandSettings"/>). The policy is read only from the local configuration.
/// </summary>
public sealed record CommandPolicy
{
    /// <summary>
    /// Part of each refusal that is only due to the lack of a password. <c>haagentctl</c> recognizes such a refusal by
    /// this text, so no other error response may contain it.
    /// </summary>
    public const string RefusalAdvice = "set restapi.authentication";

    /// <summary>The name of the setting for <see cref="AllowsUnauthenticated"/>.</summary>
    public const string AllowUnauthenticatedKey = "allow_unauthenticated_commands";

    /// <summary>
    /// Whether a REST API without access control accepts all changes, including command settings, from any other host
    /// (<c>haagent.allow_unauthenticated_commands</c>).
    /// </summary>
    public bool AllowsUnauthenticated { get; private init; }

    /// <summary>
    /// Whether the dynamic configuration may contain command settings (<c>haagent.commands_from_dcs</c>).
    /// </summary>
    public bool AllowsFromDcs { get; private init; } = CommandPolicySchema.FromDcs.DefaultValue;

    private JsonObject? BootstrapDcs { get; init; }

    /// <summary>Reads the policy from the local configuration.</summary>
    /// <exception cref="HaAgent.Model.Settings.ConfigurationException">
    /// One of the two settings is not a boolean.
    /// </exception>
    public static CommandPolicy Read(JsonObject root) =>
        new()
        {
            AllowsUnauthenticated = CommandPolicySchema.Unauthenticated.Read(root),
            AllowsFromDcs = CommandPolicySchema.FromDcs.Read(root),
            BootstrapDcs = BootstrapSchema.Dcs.ReadOrDefault(root),
        };

    /// <summary>
    /// Returns the settings in a dynamic configuration that this node must not apply. The result is empty if
    /// <see cref="AllowsFromDcs"/> is true.
    /// </summary>
    /// <remarks>
    /// A value that equals the one in the local <c>bootstrap.dcs</c> is allowed, because the local file is trusted.
    /// <c>standby_cluster.host</c> and <c>standby_cluster.port</c> are always allowed, because without them a standby
    /// cluster would promote itself.
    /// </remarks>
    public IEnumerable<CommandSetting> FindForbiddenSettings(JsonObject document) =>
        AllowsFromDcs
            ? []
            : CommandSettings
                .FindAll(document)
                .Where(setting => !setting.IsSourceAddress && !setting.IsIn(BootstrapDcs));
}
