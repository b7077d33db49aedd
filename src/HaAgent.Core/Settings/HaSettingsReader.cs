using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Core.Model;

namespace HaAgent.Core.Settings;

/// <summary>Builds <see cref="HaSettings"/> from the dynamic and the local configuration.</summary>
public static class HaSettingsReader
{
    /// <summary>Reads the effective settings. Configuration errors are returned, not thrown.</summary>
    /// <param name="dynamic">The document in the DCS; null to use the defaults.</param>
    /// <param name="local">This node's local configuration.</param>
    public static HaSettingsReading Read(JsonObject? dynamic, LocalSettings local)
    {
        var document = dynamic ?? [];
        var notices = ImmutableArray.CreateBuilder<string>();
        if (TimingRule.Read(document, notices) is not { } timing)
        {
            return new HaSettingsReading.Rejected(TimingRule.Problem(document));
        }

        var postgresql = EffectivePostgresql.Merge(document, local.Postgresql);
        OperatorCommands commands;
        TimeSpan scriptTimeout;
        try
        {
            commands = OperatorCommands.Read(postgresql, local.Postgresql, notices);
            scriptTimeout = ScriptTimeout(local.Own);
        }
        catch (ConfigurationException mistake)
        {
            return new HaSettingsReading.Rejected(mistake.Message);
        }

        notices.AddRange(TagsReader.Conflicts(local.Tags));
        var keptSlots = KeptSlot.In(document).ToList();
        var permanentSlots = PermanentSlot.Read(document, keptSlots, notices);
        var settings = ReadClusterSettings(document).With(timing.Peers) with
        {
            Short = timing.Short,
            PermanentSlots = permanentSlots,
            KeptSlots = keptSlots.ToImmutableArray(),
            UsePgRewind = Flag(postgresql["use_pg_rewind"]),
            RemoveDataDirectoryOnRewindFailure = Flag(postgresql["remove_data_directory_on_rewind_failure"]),
            RemoveDataDirectoryOnDivergedTimelines = Flag(postgresql["remove_data_directory_on_diverged_timelines"]),

            // Invalid methods are ignored here. HaAgent.Postgres reports them.
            CopiesWithoutLeader = ReplicaMethod
                .Read(postgresql, _ => { }, StandbyCluster.In(document))
                .Any(method => method.NeedsNoSource),
            PgCtlTimeout = Seconds(postgresql["pg_ctl_timeout"], HaSettings.Default.PgCtlTimeout, unit: "s"),
            Commands = commands,
            ScriptTimeout = scriptTimeout,
            Unsupported = UnsupportedSettings.In(document, commands),
            Tags = TagsReader.Read(local.Tags),
            MayBootstrap = local.HasBootstrap,
        };
        return new HaSettingsReading.Accepted(settings, notices.ToImmutable());
    }

    /// <summary>Reads the cluster-wide settings that the local configuration cannot override.</summary>
    private static HaSettings ReadClusterSettings(JsonObject document)
    {
        var defaults = HaSettings.Default;
        var postgresql = document["postgresql"] as JsonObject;
        var standby = StandbyCluster.Read(document);
        return new HaSettings
        {
            KnowsMoreThanPause = document.Any(setting => setting.Key != "pause"),
            MaximumLagOnFailover = new ByteCount(
                ValueParsers.Integer(document["maximum_lag_on_failover"]) ?? defaults.MaximumLagOnFailover.Value
            ),
            PrimaryStartTimeout = Seconds(
                Either(document, "primary_start_timeout", "master_start_timeout"),
                defaults.PrimaryStartTimeout
            ),
            PrimaryStopTimeout = Seconds(
                Either(document, "primary_stop_timeout", "master_stop_timeout"),
                defaults.PrimaryStopTimeout
            ),
            Standby = standby,
            Sync = SyncSettings.Read(document),
            Failsafe = standby is null && Flag(document["failsafe_mode"]),
            PrimaryRaceBackoff = standby is null
                ? Seconds(document["primary_race_backoff"], TimeSpan.Zero)
                : TimeSpan.Zero,
            CheckTimeline = standby is null && Flag(document["check_timeline"]),
            Pause = Flag(document["pause"]),
            MaxTimelinesHistory = (int)
                Math.Clamp(ValueParsers.Integer(document["max_timelines_history"]) ?? 0, 0, int.MaxValue),
            MemberSlotsTtl = Seconds(document["member_slots_ttl"], defaults.MemberSlotsTtl, unit: "s"),
            UseSlots = postgresql?.ContainsKey("use_slots") != true || Flag(postgresql["use_slots"]),
        };
    }

    private static TimeSpan ScriptTimeout(JsonObject? own) =>
        own?["script_timeout"] switch
        {
            null => HaSettings.Default.ScriptTimeout,
            var given => ValueParsers.Integer(given, "s") is > 0 and <= HaSettings.MaxTimeoutSeconds and var seconds
                ? TimeSpan.FromSeconds(seconds)
                : throw new ConfigurationException(
                    "haagent.script_timeout",
                    TextualForm.Of(given),
                    $"must be a number of seconds above 0. The maximum is {HaSettings.MaxTimeoutSeconds}."
                ),
        };

    /// <summary>Parses a boolean. A missing or invalid value counts as false.</summary>
    private static bool Flag(JsonNode? node) => ValueParsers.Bool(node) ?? false;

    /// <summary>Returns a setting by its name, or by its legacy alias if the name is absent.</summary>
    private static JsonNode? Either(JsonObject document, string name, string alias) =>
        document.ContainsKey(name) ? document[name] : document[alias];

    private static TimeSpan Seconds(JsonNode? node, TimeSpan otherwise, string? unit = null) =>
        ValueParsers.Integer(node, unit) is { } seconds
            ? TimeSpan.FromSeconds(Math.Clamp(seconds, 0, int.MaxValue))
            : otherwise;
}
