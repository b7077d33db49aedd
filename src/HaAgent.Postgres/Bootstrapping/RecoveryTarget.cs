using HaAgent.Core.Settings;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Parameters;
using HaAgent.Postgres.Settings;

namespace HaAgent.Postgres.Bootstrapping;

/// <summary>
/// Computes the recovery settings for bootstrapping from a backup: where WAL comes from, and where replay ends.
/// </summary>
internal static class RecoveryTarget
{
    private const string ActionParameter = "recovery_target_action";

    /// <summary>Settings that are dropped: those that are obsolete, and those that apply only to a standby.</summary>
    private static readonly string[] IgnoredSettings =
    [
        "primary_conninfo",
        "primary_slot_name",
        "standby_mode",
        "trigger_file",
        "promote_trigger_file",
        "pause_at_recovery_target",
        "recovery_min_apply_delay",
    ];

    /// <summary>
    /// Returns an error message if the method's <c>recovery_conf</c> cannot be used, or null if it is valid.
    /// </summary>
    /// <remarks>This check runs before the restore, which can take hours.</remarks>
    public static string? Validate(BootstrapMethod method) =>
        Validate(PostgresEffectiveConfiguration.ReadMap(method.RecoveryConf), $"bootstrap.{method.Name}.recovery_conf");

    /// <summary>
    /// Returns the recovery settings from the method's <c>recovery_conf</c>. If that is empty and
    /// <c>keep_existing_recovery_conf</c> is set, returns the recovery settings that the bootstrap command wrote.
    /// </summary>
    /// <returns>
    /// The settings, and an error message if the recovery must not run. Both are null if the restored directory needs
    /// no archive recovery.
    /// </returns>
    public static (SortedDictionary<string, string>? Settings, string? Error) ReadSettings(
        BootstrapMethod method,
        string dataDirectory
    )
    {
        if (method.RecoveryConf.Count > 0)
        {
            return (BuildRecoverySettings(PostgresEffectiveConfiguration.ReadMap(method.RecoveryConf)), null);
        }

        if (!method.KeepsRecoveryConf)
        {
            return (null, null);
        }

        if (File.Exists(Path.Combine(dataDirectory, DataDirectoryReader.StandbySignal)))
        {
            return (
                null,
                $"bootstrap.{method.Name}: the command created standby.signal, and a standby never becomes the first primary. "
                    + "Make the command create recovery.signal instead"
            );
        }

        if (!File.Exists(Path.Combine(dataDirectory, "recovery.signal")))
        {
            return (null, null);
        }

        var existing = new SortedDictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (var setting in ConfReader.Read(PostgresConfFile.GetAutoConfPath(dataDirectory)))
        {
            existing[setting.Name] = setting.Value;
        }

        return (BuildRecoverySettings(existing), Validate(existing, "the postgresql.auto.conf that the command wrote"));
    }

    private static string? Validate(SortedDictionary<string, string> settings, string location) =>
        settings.GetValueOrDefault(ActionParameter) is { } action && action != "promote"
            ? $"{ActionParameter} = '{action}' in {location}: the new cluster would never become writable. Set it to 'promote', or leave it out"
            : null;

    /// <summary>
    /// Returns the recovery settings that apply to a bootstrap, with the target action set to promote.
    /// </summary>
    private static SortedDictionary<string, string> BuildRecoverySettings(SortedDictionary<string, string> settings)
    {
        var filtered = new SortedDictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (
            var (name, value) in settings.Where(setting =>
                RecoveryParameters.Contains(setting.Key)
                && !IgnoredSettings.Contains(setting.Key, StringComparer.OrdinalIgnoreCase)
            )
        )
        {
            filtered[name] = value;
        }

        filtered[ActionParameter] = "promote";
        return filtered;
    }
}
