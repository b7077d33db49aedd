using System.Text.Json.Nodes;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Options;

/// <summary>What the host's watchdog device is for.</summary>
public enum WatchdogMode
{
    /// <summary>It is left alone.</summary>
    Off,

    /// <summary>It is used where there is one.</summary>
    Automatic,

    /// <summary>A node that cannot use one must not lead.</summary>
    Required,
}

/// <summary>The <c>watchdog</c> section.</summary>
/// <param name="SafetyMargin">From the reset of the host to the end of the lease; null: half of <c>ttl</c>.</param>
/// <param name="IsPipe">The device is a named pipe that tests read, <c>driver: testing</c>.</param>
public sealed record WatchdogOptions(WatchdogMode Mode, string Device, TimeSpan? SafetyMargin, bool IsPipe)
{
    private const string DefaultDevice = "/dev/watchdog";
    private const long DefaultMargin = 5;

    public static WatchdogOptions Read(JsonObject root)
    {
        var section = root["watchdog"] as JsonObject ?? [];
        var margin = ValueParsers.Integer(section["safety_margin"]) ?? DefaultMargin;
        return new(
            ModeOf(section["mode"]) ?? WatchdogMode.Off,
            ValueParsers.Text(section["device"]) is { Length: > 0 } device ? device : DefaultDevice,
            margin < 0 ? null : TimeSpan.FromSeconds(Math.Min(margin, int.MaxValue)),
            ValueParsers.Text(section["driver"]) == "testing"
        );
    }

    /// <returns>Null: it is none of the known words.</returns>
    public static WatchdogMode? ModeOf(JsonNode? mode) =>
        mode is null
            ? WatchdogMode.Automatic
            : ValueParsers.Text(mode)?.ToLowerInvariant() switch
            {
                "off" or "false" or "disable" or "disabled" => WatchdogMode.Off,
                "automatic" or "auto" => WatchdogMode.Automatic,
                "required" or "require" => WatchdogMode.Required,
                _ => null,
            };
}
