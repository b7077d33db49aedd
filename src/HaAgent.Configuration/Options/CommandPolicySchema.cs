using HaAgent.Model.Settings;
using static HaAgent.Model.Settings.SettingTraits;
using static HaAgent.Model.Settings.SettingTypes;

namespace HaAgent.Configuration.Options;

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
    /// With <c>true</c>, an unprotected API accepts all changes, also of those settings, from any other host, as
    /// Patroni does.
    /// </summary>
    public static readonly Setting<bool> Unauthenticated = Section.Add(
        CommandPolicy.AllowUnauthenticatedKey,
        Flag,
        false
    );
}
