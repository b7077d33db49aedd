using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Dcs;
using HaAgent.Hosting.Events;
using HaAgent.Hosting.Guarding;
using HaAgent.Model.Settings;
using HaAgent.Postgres.Configuration.Settings;

namespace HaAgent.Registration;

/// <summary>Composes the agent's local configuration from the sections of its features.</summary>
internal static class AgentSchema
{
    /// <summary>The sections are in the order of docs/reference/settings.md.</summary>
    public static readonly SettingSchema Local = SettingSchema.Compose(
        SettingScope.Local,
        [
            MemberSchema.Section,
            MemberSchema.Extension,
            FencingSchema.Guard,
            CommandPolicySchema.Section,
            .. DcsFactory.Sections,
            RestApiSchema.Section,
            CtlSchema.Section,
            .. PostgresSchema.Sections,
            .. ClusterSchema.Sections,
            FencingSchema.Watchdog,
            LogSchema.Section,
            JournalSchema.Section,
            WebhookSchema.Section,
            .. AgentFeatures.All.SelectMany(feature => feature.Sections),
            .. UnsupportedSchema.Sections,
        ]
    );
}
