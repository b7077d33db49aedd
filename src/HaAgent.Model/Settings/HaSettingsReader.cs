using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Settings;

/// <summary>Builds <see cref="HaSettings"/> from the dynamic and the local configuration.</summary>
public static class HaSettingsReader
{
    /// <summary>Reads the effective settings. Configuration errors are returned, not thrown.</summary>
    /// <param name="dynamic">The validated document from the DCS; null to use the defaults.</param>
    /// <param name="local">This node's local configuration.</param>
    public static HaSettingsResult Read(JsonObject? dynamic, LocalSettings local)
    {
        try
        {
            RejectClusterWideSettings(local.HaAgentSection);
            var notices = ImmutableArray.CreateBuilder<string>();
            var settings = AddMemberSettings(ReadClusterSettings(dynamic ?? [], notices), dynamic ?? [], local);
            return new HaSettingsResult.Accepted(settings, [.. notices, .. TagsReader.FindConflicts(local.Tags)]);
        }
        catch (ConfigurationException error)
        {
            return new HaSettingsResult.Rejected(error.Message);
        }
    }

    /// <summary>Reads the cluster-wide settings that the local configuration cannot override.</summary>
    private static HaSettings ReadClusterSettings(JsonObject document, ImmutableArray<string>.Builder notices)
    {
        var timing = TimingLimits.Read(document, notices);
        var profile = TimingSchema.Profile.ReadOrDefault(document);
        var standby = StandbyCluster.Read(document);
        var startTimeout = FailoverSchema.StartTimeout.ReadOrDefault(document);
        var ignoredSlots = IgnoredSlot.ReadAll(document).ToList();
        var permanentSlots = PermanentSlot.Read(document, ignoredSlots, notices);
        return HaSettings.Default.With(timing.Patroni) with
        {
            Profile = profile,
            ShortTiming = profile.Timing ?? timing.Short,
            HasSettingsBesidesPause = document.Any(setting => setting.Key != FailoverSchema.Pause.Key),
            SilencedFindings = [.. SilenceSchema.ReadIds(document)],
            MaximumLagOnFailover = new(FailoverSchema.MaximumLag.ReadOrDefault(document)),
            WalKeepSize = ControlledParameterSchema.ReadWalKeepSize(document),
            PrimaryStartTimeout = startTimeout ?? HaSettings.Default.PrimaryStartTimeout,
            IsPrimaryStartTimeoutSet = startTimeout is not null,
            PrimaryStopTimeout = FailoverSchema.StopTimeout.ReadOrDefault(document),
            EarlyTakeover = FailoverSchema.EarlyTakeover.ReadOrDefault(document),
            StepDown = StepDownSettings.Read(document),
            Standby = standby,
            Sync = SyncSettings.Read(document),
            Failsafe = standby is null && FailoverSchema.FailsafeMode.ReadOrDefault(document),
            PrimaryRaceBackoff = standby is null ? FailoverSchema.RaceBackoff.ReadOrDefault(document) : TimeSpan.Zero,
            CheckTimeline = standby is null && FailoverSchema.CheckTimeline.ReadOrDefault(document),
            Pause = FailoverSchema.Pause.ReadOrDefault(document),
            IsArchivingSuspended = ArchiveSchema.IsSuspended.ReadOrDefault(document),
            MaxTimelinesHistory = FailoverSchema.MaxHistory.ReadOrDefault(document),
            MemberSlotsTtl = SlotSchema.MemberSlotsTtl.ReadOrDefault(document),
            UseSlots = SlotSchema.UseSlots.ReadOrDefault(document),
            PermanentSlots = permanentSlots,
            IgnoredSlots = ignoredSlots.ToImmutableArray(),
        };
    }

    private static HaSettings AddMemberSettings(HaSettings settings, JsonObject document, LocalSettings local)
    {
        var merged = EffectivePostgresql.Merge(document, local.Postgresql);
        var postgresql = new SettingValues(merged);
        return settings with
        {
            UsePgRewind = ReplicaSchema.UsePgRewind.ReadOrDefault(postgresql),
            RemoveDataDirectoryOnRewindFailure = ReplicaSchema.RemoveOnRewindFailure.ReadOrDefault(postgresql),
            RemoveDataDirectoryOnDivergedTimelines = ReplicaSchema.RemoveOnDivergence.ReadOrDefault(postgresql),
            // Invalid replica creation methods are ignored here, because HaAgent.Postgres reports them.
            CanCreateReplicaWithoutLeader = ReplicaMethod
                .Read(merged, _ => { }, StandbyCluster.FindSection(document))
                .Any(method => method.NeedsNoSource),
            PgCtlTimeout = ServerSchema.PgCtlTimeout.ReadOrDefault(postgresql),
            Commands = OperatorCommands.Read(merged),
            ScriptTimeout = ScriptSchema.Timeout.Read(new SettingValues(local.HaAgentSection, "haagent")),
            Tags = TagsReader.Read(local.Tags),
            CanBootstrap = local.HasBootstrap,
        };
    }

    private static void RejectClusterWideSettings(JsonObject? section)
    {
        string[] keys = [.. ClusterSchema.Dynamic.Children["haagent"].Children.Keys];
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
}
