namespace HaAgent.Model.Formats;

/// <summary>
/// Recognizes IPv6 addresses by their syntax. <c>IPAddress.TryParse</c> is not used, because HaAgent.Core must not
/// depend on <c>System.Net</c>.
/// </summary>
internal static class Ipv6Text
{
    public static bool IsAddress(string text)
    {
        var zoneIndex = text.IndexOf('%', StringComparison.Ordinal);
        var address = zoneIndex < 0 ? text : text[..zoneIndex];
        var gapIndex = address.IndexOf("::", StringComparison.Ordinal);
        if (gapIndex < 0)
        {
            return CountGroups(address) == 8;
        }

        var groupsBeforeGap = CountGroups(address[..gapIndex]);
        var groupsAfterGap = CountGroups(address[(gapIndex + 2)..]);
        return groupsBeforeGap is not null && groupsAfterGap is not null && groupsBeforeGap + groupsAfterGap <= 7;
    }

    /// <summary>
    /// Counts the 16-bit groups. A trailing IPv4 address counts as two. Returns null if a group is malformed.
    /// </summary>
    private static int? CountGroups(string text)
    {
        if (text.Length == 0)
        {
            return 0;
        }

        var groups = text.Split(':');
        var endsWithIpv4 = groups[^1].Contains('.', StringComparison.Ordinal);
        var hexGroups = endsWithIpv4 ? groups[..^1] : groups;
        var wellFormed =
            hexGroups.All(group => group.Length is >= 1 and <= 4 && group.All(char.IsAsciiHexDigit))
            && (!endsWithIpv4 || IsIpv4(groups[^1]));
        var count = hexGroups.Length + (endsWithIpv4 ? 2 : 0);
        return wellFormed ? count : null;
    }

    private static bool IsIpv4(string text) =>
        text.Split('.') is { Length: 4 } parts && parts.All(part => byte.TryParse(part, out _));
}
