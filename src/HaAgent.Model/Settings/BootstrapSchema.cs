using System.Text.Json.Nodes;
using static HaAgent.Model.Settings.SettingTraits;
using static HaAgent.Model.Settings.SettingTypes;

namespace HaAgent.Model.Settings;

/// <summary>Declares the section <c>bootstrap</c>.</summary>
public static class BootstrapSchema
{
    private const string UsersNotice =
        "is ignored, as in Patroni 4, so these users are not created. Create them in a bootstrap.post_bootstrap script.";

    /// <summary>
    /// Only a member whose file has this section may create a cluster. <b>Changing the section has no effect on an
    /// existing cluster.</b> <c>&lt;method&gt;</c> is the name of a
    /// <see href="docs/configure/scripts.md#custom-bootstrap-methods">custom bootstrap method</see>.
    /// </summary>
    public static readonly SettingSection Section = new("bootstrap");

    /// <summary>
    /// The first <see href="docs/reference/settings.md#dynamic-configuration">dynamic configuration</see> of the
    /// cluster. Unless it names a mode, a
    /// <see href="docs/failures/synchronous-replication.md#the-mode-of-a-new-cluster">new cluster</see> gets
    /// <c>synchronous_mode: true</c>.
    /// </summary>
    public static readonly Setting<JsonObject?> Dcs = Section.Optional("dcs", Mapping, RequiredByValidation);

    /// <summary>
    /// Options of <c>initdb</c>, such as <c>[encoding: UTF8]</c>. Data checksums are on unless you list
    /// <c>no-data-checksums</c>, which works with every version of PostgreSQL.
    /// </summary>
    public static readonly Setting<JsonNode?> InitDb = Section.Optional("initdb", ToolOptions);

    /// <summary>
    /// Lines for the <see href="docs/configure/postgresql-parameters.md#lines-in-pg_hbaconf">first pg_hba.conf</see>,
    /// unless <c>postgresql.pg_hba</c> is set.
    /// </summary>
    public static readonly Setting<List<string>?> Hba = Section.Optional("pg_hba", Lines);

    /// <summary>The method that creates the first data directory.</summary>
    public static readonly Setting<string> MethodName = Section.Add("method", Scalar, "initdb");

    /// <summary>
    /// A cluster that is created from a backup continues the archive of its source, instead of being a
    /// <see href="docs/maintain/restore.md#create-a-copy-of-a-cluster">copy</see>.
    /// </summary>
    public static readonly Setting<bool> ReplacesSource = Section.Add("replaces_source", Flag, false);

    /// <summary>The section of a custom method.</summary>
    /// <exclude/>
    public static readonly Setting Method = Section.Optional("<method>", Mapping, MatchedByContent);

    /// <summary>Fills the data directory.</summary>
    /// <value>required for a custom method</value>
    public static readonly Setting<string[]?> Command = Section.Optional(
        "<method>.command",
        CommandLine,
        CheckedWhenUsed
    );

    /// <summary>The command receives neither <c>--scope</c> nor <c>--datadir</c>.</summary>
    public static readonly Setting<bool> NoParams = Section.Add("<method>.no_params", MethodCommand.MethodFlag, false);

    /// <summary>The recovery parameters, such as <c>restore_command</c> and the recovery target.</summary>
    public static readonly Setting<JsonObject?> RecoveryConf = Section.Optional(
        "<method>.recovery_conf",
        Mapping.Where(map => map.All(pair => ServerSchema.RecoveryParameter.Parse(pair.Value) is not ValueProblem)),
        CheckedWhenUsed | Hidden
    );

    /// <summary>The command writes the recovery parameters itself.</summary>
    public static readonly Setting<bool> KeepRecoveryConf = Section.Add(
        "<method>.keep_existing_recovery_conf",
        MethodCommand.MethodFlag,
        false
    );

    /// <summary>Any other key becomes an option of the command.</summary>
    public static readonly Setting MethodOption = Section.Optional("<method>.<option>", Anything, Hidden);

    /// <summary>
    /// Runs once on the new primary, with a connection string as its last argument. If it fails, the bootstrap fails.
    /// </summary>
    public static readonly Setting<string[]?> PostBootstrap = Section
        .Optional("post_bootstrap", CommandLine)
        .WithOlderKeys("post_init");

    /// <summary>Create the roles in <c>post_bootstrap</c> instead.</summary>
    /// <value>ignored</value>
    public static readonly Setting Users = Section.Optional("users", Anything, Hidden).WithNotice(UsersNotice);
}
