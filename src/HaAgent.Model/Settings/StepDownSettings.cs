using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Settings;

/// <summary>
/// The settings in the <c>haagent</c> section of the dynamic configuration that control the failover of a primary that
/// is alive but cannot take writes.
/// </summary>
public sealed record StepDownSettings
{
    internal const string TimeoutKey = "unwritable_timeout";
    internal const string MinIntervalKey = "min_failover_interval";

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
    public TimeSpan MinInterval { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>Returns the timeout that applies with the given <c>ttl</c>.</summary>
    public TimeSpan GetTimeout(TimeSpan ttl) =>
        TimeSpan.FromSeconds(Math.Max((Timeout ?? ttl).TotalSeconds, MinTimeoutSeconds));

    /// <summary>Returns whether the value is <c>off</c> or another false boolean, but not the number 0.</summary>
    internal static bool IsOff(JsonNode? value) =>
        ValueParsers.ParseBool(value) == false && ValueParsers.GetText(value) != "0";

    internal static StepDownSettings Read(JsonObject document)
    {
        var section = document["haagent"] as JsonObject;
        return new StepDownSettings
        {
            IsEnabled = !IsOff(section?[TimeoutKey]),
            Timeout = ReadSeconds(section?[TimeoutKey]),
            MinInterval = ReadSeconds(section?[MinIntervalKey]) ?? Default.MinInterval,
        };
    }

    private static TimeSpan? ReadSeconds(JsonNode? value) =>
        ValueParsers.ParseInteger(value, "s") is { } seconds
            ? TimeSpan.FromSeconds(Math.Clamp(seconds, 0, HaSettings.MaxTimeoutSeconds))
            : null;
}
