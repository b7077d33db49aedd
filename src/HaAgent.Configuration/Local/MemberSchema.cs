using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using static HaAgent.Model.Settings.SettingTraits;
using static HaAgent.Model.Settings.SettingTypes;

namespace HaAgent.Configuration.Local;

/// <summary>Declares the settings that identify the member and its cluster.</summary>
public static class MemberSchema
{
    private static readonly SettingType<string> Identifier = Text.Where(
        text => text.Trim() != "" && text.Length <= PrintableText.MaxNameLength && !text.Any(char.IsControl),
        "must be one line of at most 255 characters"
    );

    public static readonly SettingSection Section = new("", Title: "Cluster and member") { VariablePrefix = "" };

    /// <summary>The name of the cluster. All members have the same value.</summary>
    public static readonly Setting<string> Scope = Section.Required(
        "scope",
        Identifier.Where(scope => scope.Trim('/') != "", "must be the name of the cluster, not only slashes"),
        "Specify the cluster name, which must be the same on all nodes.",
        AtStartup
    );

    /// <summary>
    /// The name of this member. It must be unique in the cluster. A new member needs up to 63 printable ASCII
    /// characters, because no other name can be a synchronous standby.
    /// </summary>
    public static readonly Setting<string> Name = Section.Required(
        "name",
        Identifier.Where(
            name => !name.Contains('/'),
            "must not contain a slash, because it is the last part of a DCS key"
        ),
        "Specify a node name that is unique in the cluster.",
        AtStartup
    );

    /// <summary>The cluster's keys in the DCS are below <c>NAMESPACE/SCOPE/</c>.</summary>
    public static readonly Setting<string> Namespace = Section.Add("namespace", Identifier, "/service/", AtStartup);

    /// <summary>The <see href="docs/failures/sites.md">data center or zone</see> of this member.</summary>
    public static readonly Setting<string?> Site = Section.Optional("site", Identifier, AtStartup);

    /// <summary>Only Patroni uses it.</summary>
    /// <value>ignored</value>
    public static readonly Setting ThreadPoolSize = Section.Optional("thread_pool_size", Integer(5), Lenient);

    /// <summary>Only Patroni uses it.</summary>
    /// <value>ignored</value>
    public static readonly Setting ThreadStackSize = Section.Optional(
        "thread_stack_size",
        Quantity(65536, unit: "B"),
        Lenient
    );

    /// <summary>
    /// Patroni does not have this section, and its variables exist only with the prefix <c>HAAGENT_</c>.
    /// </summary>
    public static readonly SettingSection Extension = new("haagent") { VariablePrefix = "" };

    /// <summary>The directory of the agent's lock file and the deadline record.</summary>
    /// <value>
    /// the first usable one of <c>$RUNTIME_DIRECTORY</c> (which systemd sets), <c>/run/haagent</c>,
    /// <c>$XDG_RUNTIME_DIR/haagent</c> and <c>/tmp/haagent-UID</c>
    /// </value>
    public static readonly Setting<string?> RunDirectory = Extension.Optional(
        "run_dir",
        FilePath,
        AtStartup | CreatedDirectory
    );

    /// <summary>
    /// If etcd has only one voter, this member
    /// <see href="docs/failures/lost-quorum.md#if-the-lost-hosts-return">does not become primary after a boot</see>
    /// until another member's agent has responded, or an operator has run <c>haagentctl failover</c>.
    /// </summary>
    public static readonly Setting<bool> WaitForPeerAfterBoot = Extension.Add(
        "wait_for_peer_after_boot",
        Flag,
        false,
        AtStartup
    );
}
