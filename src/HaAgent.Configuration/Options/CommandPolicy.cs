using System.Text.Json.Nodes;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;
using static HaAgent.Model.Settings.SettingTraits;
using static HaAgent.Model.Settings.SettingTypes;

namespace HaAgent.Configuration.Options;

/// <summary>
/// Controls who may change the command settings, which are the settings that can make a node run a command
/// (<see cref="CommandSettings"/>). The policy is read only from the local configuration.
/// </summary>
public sealed record CommandPolicy
{
    /// <summary>
    /// The name of the setting for <see cref="AllowsUnauthenticated"/>. <c>haagentctl</c> looks for this name in an
    /// error response to recognize that the REST API rejected a command setting, so no other error response may contain
    /// the name.
    /// </summary>
    public const string AllowUnauthenticatedKey = "allow_unauthenticated_commands";

    /// <summary>
    /// Whether a REST API without access control accepts command settings from other hosts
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

/// <summary>Declares the settings of <see cref="CommandPolicy"/>.</summary>
public static class CommandPolicySchema
{
    public static readonly SettingSection Section = new("haagent")
    {
        VariablePrefix = "",
        Traits = RejectsEmpty | RejectsNull,
    };

    /// <summary>
    /// With <c>false</c>, this member ignores the
    /// <see href="docs/configure/security.md#settings-that-run-commands">settings that run commands</see> in the
    /// dynamic configuration, and its API refuses them.
    /// </summary>
    public static readonly Setting<bool> FromDcs = Section
        .Add("commands_from_dcs", Flag, true)
        .Protects(new(IsUnambiguous: true));

    /// <summary>
    /// With <c>true</c>, an unprotected API accepts those settings from any address, as Patroni does.
    /// </summary>
    public static readonly Setting<bool> Unauthenticated = Section.Add(
        CommandPolicy.AllowUnauthenticatedKey,
        Flag,
        false
    );
}
