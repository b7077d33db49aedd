using System.Text.Json.Nodes;

namespace HaAgent.Model.Settings;

/// <summary>
/// The settings in the <c>haagent</c> section of the dynamic configuration that control the failover of a primary that
/// is alive but cannot take writes.
/// </summary>
public sealed record StepDownSettings
{
    /// <summary>
    /// The lowest timeout. A fault that affects all members must be known on the replicas before the timeout expires.
    /// </summary>
    internal const int MinTimeoutSeconds = 5;

    public static readonly StepDownSettings Default = new();

    /// <summary>False if <c>unwritable_timeout</c> is <c>off</c>. Faults are then only reported.</summary>
    public bool IsEnabled { get; init; } = true;

    /// <summary>How long the primary may be unable to take writes; null means <c>ttl</c>.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>The shortest time between two voluntary failovers of the cluster.</summary>
    public TimeSpan MinInterval { get; init; } = FailoverSchema.MinInterval.DefaultValue;

    /// <summary>Returns the timeout that applies with the given <c>ttl</c>.</summary>
    public TimeSpan GetTimeout(TimeSpan ttl) =>
        TimeSpan.FromSeconds(Math.Max((Timeout ?? ttl).TotalSeconds, MinTimeoutSeconds));

    internal static StepDownSettings Read(JsonObject document)
    {
        var timeout = FailoverSchema.UnwritableTimeout.ReadOrDefault(document);
        var isEnabled = timeout != System.Threading.Timeout.InfiniteTimeSpan;
        return new StepDownSettings
        {
            IsEnabled = isEnabled,
            Timeout = isEnabled ? timeout : null,
            MinInterval = FailoverSchema.MinInterval.ReadOrDefault(document),
        };
    }
}
