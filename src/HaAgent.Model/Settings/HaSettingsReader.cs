using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Model.Settings;

/// <summary>Builds <see cref="HaSettings"/> from the dynamic and the local configuration.</summary>
public static class HaSettingsReader
{
    /// <summary>Reads the effective settings. Configuration errors are returned, not thrown.</summary>
    /// <param name="dynamic">The document in the DCS; null to use the defaults.</param>
    /// <param name="local">This node's local configuration.</param>
    public static HaSettingsResult Read(JsonObject? dynamic, LocalSettings local)
    {
        var document = dynamic ?? [];
        var notices = ImmutableArray.CreateBuilder<string>();
        if (TimingLimits.Read(document, notices) is not { } timing)
        {
            return new HaSettingsResult.Rejected(TimingLimits.DescribeProblem(document));
        }

        var postgresql = EffectivePostgresql.Merge(document, local.Postgresql);
        OperatorCommands commands;
        TimeSpan scriptTimeout;
        try
        {
            commands = OperatorCommands.Read(postgresql, local.Postgresql, notices);
            scriptTimeout = ReadScriptTimeout(local.HaAgentSection);
            RejectClusterWideSettings(local.HaAgentSection);
        }
        catch (ConfigurationException error)
        {
            return new HaSettingsResult.Rejected(error.Message);
        }

        notices.AddRange(TagsReader.FindConflicts(local.Tags));
        var ignoredSlots = IgnoredSlot.ReadAll(document).ToList();
        var permanentSlots = PermanentSlot.Read(document, ignoredSlots, notices);
        var profile = FailoverProfile.Read(document);
        var settings = ReadClusterSettings(document).With(timing.Patroni) with
        {
            Profile = profile,
            ShortTiming = profile.Timing ?? timing.Short,
            PermanentSlots = permanentSlots,
            IgnoredSlots = ignoredSlots.ToImmutableArray(),
            UsePgRewind = ReadFlag(postgresql["use_pg_rewind"]),
            RemoveDataDirectoryOnRewindFailure = ReadFlag(postgresql["remove_data_directory_on_rewind_failure"]),
            RemoveDataDirectoryOnDivergedTimelines = ReadFlag(
                postgresql["remove_data_directory_on_diverged_timelines"]
            ),

            // Invalid replica creation methods are ignored here, because HaAgent.Postgres reports them.
            CanCreateReplicaWithoutLeader = ReplicaMethod
                .Read(postgresql, _ => { }, StandbyCluster.FindSection(document))
                .Any(method => method.NeedsNoSource),
            PgCtlTimeout = ReadSeconds(postgresql["pg_ctl_timeout"], HaSettings.Default.PgCtlTimeout, unit: "s"),
            Commands = commands,
            ScriptTimeout = scriptTimeout,
            Unsupported = UnsupportedSettings.Find(document, commands),
            Tags = TagsReader.Read(local.Tags),
            CanBootstrap = local.HasBootstrap,
        };
        return new HaSettingsResult.Accepted(settings, notices.ToImmutable());
    }

    /// <summary>Reads the cluster-wide settings that the local configuration cannot override.</summary>
    private static HaSettings ReadClusterSettings(JsonObject document)
    {
        var defaults = HaSettings.Default;
        var postgresql = document["postgresql"] as JsonObject;
        var standby = StandbyCluster.Read(document);
        var startTimeout = GetWithAlias(document, "primary_start_timeout", "master_start_timeout");
        return new HaSettings
        {
            HasSettingsBesidesPause = document.Any(setting => setting.Key != "pause"),
            MaximumLagOnFailover = new ByteCount(
                ValueParsers.ParseInteger(document["maximum_lag_on_failover"]) ?? defaults.MaximumLagOnFailover.Value
            ),
            PrimaryStartTimeout = ReadSeconds(startTimeout, defaults.PrimaryStartTimeout),
            IsPrimaryStartTimeoutSet = startTimeout is not null,
            PrimaryStopTimeout = ReadSeconds(
                GetWithAlias(document, "primary_stop_timeout", "master_stop_timeout"),
                defaults.PrimaryStopTimeout
            ),
            StepDown = StepDownSettings.Read(document),
            Standby = standby,
            Sync = SyncSettings.Read(document),
            Failsafe = standby is null && ReadFlag(document["failsafe_mode"]),
            PrimaryRaceBackoff = standby is null
                ? ReadSeconds(document["primary_race_backoff"], TimeSpan.Zero)
                : TimeSpan.Zero,
            CheckTimeline = standby is null && ReadFlag(document["check_timeline"]),
            Pause = ReadFlag(document["pause"]),
            MaxTimelinesHistory = (int)
                Math.Clamp(ValueParsers.ParseInteger(document["max_timelines_history"]) ?? 0, 0, int.MaxValue),
            MemberSlotsTtl = ReadSeconds(document["member_slots_ttl"], defaults.MemberSlotsTtl, unit: "s"),
            UseSlots = postgresql?.ContainsKey("use_slots") != true || ReadFlag(postgresql["use_slots"]),
        };
    }

    private static void RejectClusterWideSettings(JsonObject? section)
    {
        string[] keys = [FailoverProfile.Key, StepDownSettings.TimeoutKey, StepDownSettings.MinIntervalKey];
        var misplaced = Array.FindAll(keys, name => section?[name] is not null);
        if (misplaced is [var key, ..] && section?[key] is { } value)
        {
            var others = misplaced.Skip(1).Select(name => $" The same applies to haagent.{name}.");
            throw new ConfigurationException(
                $"haagent.{key}",
                TextualForm.Format(value),
                "applies to the whole cluster. Set it with haagentctl edit-config, or under bootstrap.dcs for a new cluster."
                    + string.Concat(others)
            );
        }
    }

    private static TimeSpan ReadScriptTimeout(JsonObject? section) =>
        section?["script_timeout"] switch
        {
            null => HaSettings.Default.ScriptTimeout,
            var value => ValueParsers.ParseInteger(value, "s")
                is > 0
                    and <= HaSettings.MaxTimeoutSeconds
                    and var seconds
                ? TimeSpan.FromSeconds(seconds)
                : throw new ConfigurationException(
                    "haagent.script_timeout",
                    TextualForm.Format(value),
                    $"must be a number of seconds above 0. The maximum is {HaSettings.MaxTimeoutSeconds}."
                ),
        };

    /// <summary>Parses a boolean. A missing or invalid value counts as false.</summary>
    private static bool ReadFlag(JsonNode? node) => ValueParsers.ParseBool(node) ?? false;

    /// <summary>
    /// Returns the value under <paramref name="name"/>, or the value under the legacy <paramref name="alias"/> if the
    /// document lacks that name.
    /// </summary>
    private static JsonNode? GetWithAlias(JsonObject document, string name, string alias) =>
        document.ContainsKey(name) ? document[name] : document[alias];

    private static TimeSpan ReadSeconds(JsonNode? node, TimeSpan fallback, string? unit = null) =>
        ValueParsers.ParseInteger(node, unit) is { } seconds
            ? TimeSpan.FromSeconds(Math.Clamp(seconds, 0, int.MaxValue))
            : fallback;
}
