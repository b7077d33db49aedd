using HaAgent.Ctl.CommandLine;

namespace HaAgent.Ctl.Manual;

/// <summary>The parts of the help and the manual page that do not belong to a single command.</summary>
internal static class GeneralHelp
{
    public const string DefaultProgramName = "haagentctl";

    public const string Summary = "Inspect and manage PostgreSQL clusters run by haagent or Patroni.";

    /// <summary>The paragraphs of the general description.</summary>
    public static readonly string[] Description =
    [
        "Clusters are read from the distributed configuration store (DCS) named in the configuration file. You can "
            + "use the agent's configuration file. An optional cluster name defaults to the scope setting.",
        "Member names may be given without the cluster name. A name that is unknown or ambiguous is an error.",
        "Commands that change a cluster ask for confirmation. In scripts, use --force; otherwise the command aborts "
            + "when its input ends.",
        "When the program is invoked as patronictl, it has Patroni's arguments, output and exit codes. In particular, "
            + "it exits with 0 if a member refuses a request.",
    ];

    public static readonly (CommandTopic Topic, string Title)[] Topics =
    [
        (CommandTopic.Inspection, "Inspect a cluster"),
        (CommandTopic.Leadership, "Switchover and failover"),
        (CommandTopic.MemberManagement, "Manage members"),
        (CommandTopic.ClusterConfiguration, "Configure a cluster"),
        (CommandTopic.Utilities, "Utilities"),
    ];

    public static readonly (string Name, string Description)[] Environment =
    [
        (
            "HAAGENTCTL_CONFIG_FILE, PATRONICTL_CONFIG_FILE",
            "The configuration file to use if -c is not given. The first variable takes precedence."
        ),
        ("DCS_URL", "The DCS to use if -d is not given."),
        ("PATRONI_*, HAAGENT_*", "The same settings as for the agent. They override the configuration file."),
        ("LOGLEVEL, PATRONI_LOG_LEVEL", "Set to ERROR to suppress warnings."),
        ("EDITOR, PAGER", "The editor and the pager that edit-config uses."),
        (
            "PGUSER, PGPASSWORD, PGPASSFILE, PGDATABASE, PGSSLMODE, PGAPPNAME",
            "Connection defaults for query, as in psql."
        ),
        ("NO_COLOR", "Disables colors if set. Colors are used only on a terminal."),
    ];

    public static readonly (string Name, string Description)[] Files =
    [
        (
            "~/.config/haagent/haagentctl.yaml, ~/.config/patroni/patronictl.yaml, /etc/haagent/haagent.yml",
            "The first readable one is the default. If XDG_CONFIG_HOME is set, it replaces ~/.config."
        ),
    ];

    public static readonly (string Code, string Description)[] ExitCodes =
    [
        ("0", "The command succeeded, or there was nothing to do."),
        ("1", "The command failed, at least on one member, or it was refused or aborted, or its result is unknown."),
        ("2", "The command line is invalid."),
    ];

    /// <summary>
    /// Returns the full command line of an example, using the name under which the program was invoked.
    /// </summary>
    public static string FormatExample(string program, CommandSpec command, CommandExample example) =>
        example.CommandText.StartsWith(command.Name, StringComparison.Ordinal)
            ? $"{program} {example.CommandText}"
            : example.CommandText.Replace(DefaultProgramName, program, StringComparison.Ordinal);
}
