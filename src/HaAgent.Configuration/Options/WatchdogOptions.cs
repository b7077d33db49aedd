using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Configuration.Options;

/// <summary>Whether the agent uses the host's watchdog device.</summary>
public enum WatchdogMode
{
    /// <summary>The watchdog is not used.</summary>
    Off,

    /// <summary>The watchdog is used if it is available.</summary>
    Automatic,

    /// <summary>A node that cannot use the watchdog must not become leader.</summary>
    Required,
}

/// <summary>The <c>watchdog</c> section.</summary>
/// <param name="SafetyMargin">
/// The watchdog resets the host this long before the leader's lease expires; null for half of the lease.
/// </param>
/// <param name="IsPipe">Whether the device is a named pipe for tests (<c>driver: testing</c>).</param>
public sealed record WatchdogOptions(WatchdogMode Mode, string Device, TimeSpan? SafetyMargin, bool IsPipe)
{
    private const string DefaultDevice = "/dev/watchdog";
    private const long DefaultMarginSeconds = 5;

    public static WatchdogOptions Read(JsonObject root)
    {
        var section = root["watchdog"] as JsonObject ?? [];
        var margin = ValueParsers.ParseInteger(section["safety_margin"]) ?? DefaultMarginSeconds;
        return new(
            ParseMode(section["mode"]) ?? WatchdogMode.Off,
            ValueParsers.GetText(section["device"]) is { Length: > 0 } device ? device : DefaultDevice,
            margin < 0 ? null : TimeSpan.FromSeconds(Math.Min(margin, int.MaxValue)),
            ValueParsers.GetText(section["driver"]) == "testing"
        );
    }

    /// <summary>
    /// Parses <c>watchdog.mode</c>. Returns <see cref="WatchdogMode.Automatic"/> for a missing value, and null for an
    /// invalid one.
    /// </summary>
    public static WatchdogMode? ParseMode(JsonNode? mode) =>
        mode is null
            ? WatchdogMode.Automatic
            : ValueParsers.GetText(mode)?.ToLowerInvariant() switch
            {
                "off" or "false" or "disable" or "disabled" => WatchdogMode.Off,
                "automatic" or "auto" => WatchdogMode.Automatic,
                "required" or "require" => WatchdogMode.Required,
                _ => null,
            };
}
