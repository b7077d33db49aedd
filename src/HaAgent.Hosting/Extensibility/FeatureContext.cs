using HaAgent.Dcs.Contracts;
using HaAgent.Hosting.Events;
using HaAgent.Hosting.Logging;
using HaAgent.Hosting.Options;
using HaAgent.Hosting.Settings;
using HaAgent.Model.Cluster;
using HaAgent.Postgres;
using HaAgent.Runtime.Status;

namespace HaAgent.Hosting.Extensibility;

/// <summary>The parts of the agent that a feature may use. They outlive every hosted service.</summary>
internal sealed record FeatureContext
{
    public required NodeIdentity Identity { get; init; }

    /// <summary>The options at startup. A <see cref="FeatureService"/> receives those of each reload.</summary>
    public required AgentOptions Options { get; init; }
    public required SettingsSource Settings { get; init; }

    /// <summary>The status that the HA loop publishes.</summary>
    public required StatusCache Status { get; init; }
    public required IAgentDcs Dcs { get; init; }
    public required LocalPostgresServer Postgres { get; init; }
    public required EventRecorder Events { get; init; }
    public required TimeProvider Clock { get; init; }
    public required AgentLog Log { get; init; }
}
