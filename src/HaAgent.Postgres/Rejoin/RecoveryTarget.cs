using HaAgent.Core.Settings;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres.Rejoin;

/// <summary>The recovery settings of a new cluster that is made from a backup: from where WAL comes, and where its replay ends.</summary>
internal static class RecoveryTarget
{
    private const string Action = "recovery_target_action";

    /// <summary>Settings of a standby, which never ends its recovery by itself, and old names.</summary>
    private static readonly string[] OfStandbys =
    [
        "primary_conninfo",
        "primary_slot_name",
        "standby_mode",
        "trigger_file",
        "promote_trigger_file",
        "pause_at_recovery_target",
        "recovery_min_apply_delay",
    ];

    /// <summary>Found before hours of restoring, not after them.</summary>
    public static string? Objection(BootstrapMethod method) =>
        Objection(
            PostgresEffectiveConfiguration.ReadMap(method.RecoveryConf),
            $"bootstrap.{method.Name}.recovery_conf"
        );

    /// <returns>
    /// The settings, or why they cannot be used. Neither: the program has left a whole server, and nothing is to be fetched for it.
    /// </returns>
    public static (SortedDictionary<string, string>? Settings, string? Objection) Of(
        BootstrapMethod method,
        string dataDirectory
    )
    {
        if (method.RecoveryConf.Count > 0)
        {
            return (Usable(PostgresEffectiveConfiguration.ReadMap(method.RecoveryConf)), null);
        }

        if (!method.KeepsRecoveryConf)
        {
            return (null, null);
        }

        if (File.Exists(Path.Combine(dataDirectory, DataDirectoryReader.StandbySignal)))
        {
            return (
                null,
                $"bootstrap.{method.Name}: the program has set up a standby (standby.signal), and a standby never becomes the first primary. Have it set up a recovery "
                    + "(recovery.signal)"
            );
        }

        if (!File.Exists(Path.Combine(dataDirectory, "recovery.signal")))
        {
            return (null, null);
        }

        var kept = new SortedDictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (var setting in ConfReader.Read(PostgresConfFile.AutoConf(dataDirectory)))
        {
            kept[setting.Name] = setting.Value;
        }

        return (Usable(kept), Objection(kept, "postgresql.auto.conf, which the program has written"));
    }

    private static string? Objection(SortedDictionary<string, string> settings, string place) =>
        settings.GetValueOrDefault(Action) is { } action && action != "promote"
            ? $"{Action} = '{action}' in {place}: the new cluster would never become writable. Set it to 'promote', or leave it out"
            : null;

    private static SortedDictionary<string, string> Usable(SortedDictionary<string, string> settings)
    {
        var usable = new SortedDictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (
            var (name, value) in settings.Where(setting =>
                RecoveryParameters.Contains(setting.Key)
                && !OfStandbys.Contains(setting.Key, StringComparer.OrdinalIgnoreCase)
            )
        )
        {
            usable[name] = value;
        }

        usable[Action] = "promote";
        return usable;
    }
}
