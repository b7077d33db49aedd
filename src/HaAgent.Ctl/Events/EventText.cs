using System.Globalization;
using System.Text;
using HaAgent.Model.Events;

namespace HaAgent.Ctl.Events;

/// <summary>Formats events for a terminal.</summary>
internal static class EventText
{
    private const string Indent = "    ";

    private static readonly int KindWidth = EventKinds.All.Max(kind => kind.Length);

    /// <summary>Returns one line for the event, and indented lines for its details.</summary>
    public static string Render(ClusterEvent entry, int memberWidth, TimeZoneInfo zone)
    {
        var culture = CultureInfo.InvariantCulture;
        var text = new StringBuilder()
            .Append(culture, $"{TimeZoneInfo.ConvertTime(entry.Time, zone):yyyy-MM-dd HH:mm:ss.fffzzz}  ")
            .Append(culture, $"{entry.Member.PadRight(memberWidth)}  {entry.Kind.PadRight(KindWidth)}  ")
            .Append(culture, $"{entry.Message} [{entry.Initiator}]\n");
        if (entry.Reason is not null)
        {
            text.Append(culture, $"{Indent}reason: {entry.Reason}\n");
        }

        if (entry.Election is not null)
        {
            text.Append(culture, $"{Indent}election: {entry.Election}\n");
        }

        if (entry.DescribeGap() is { } gap)
        {
            var phases = (entry.Phases ?? []).Select(phase => string.Create(culture, $"{phase.Name} {phase.Ms} ms"));
            text.Append(culture, $"{Indent}{gap}")
                .Append(entry.Phases is null ? "" : ": ")
                .AppendJoin(", ", phases)
                .Append('\n');
        }

        return text.ToString();
    }
}
