namespace HaAgent.Core.Formats;

/// <summary>
/// Recognizes IPv6 addresses by their syntax. <c>IPAddress.TryParse</c> is not used, because HaAgent.Core must not
/// depend on <c>System.Net</c>.
/// </summary>
internal static class Ipv6Text
{
    public static bool IsAddress(string text)
    {
        var zone = text.IndexOf('%', StringComparison.Ordinal);
        var address = zone < 0 ? text : text[..zone];
        var gap = address.IndexOf("::", StringComparison.Ordinal);
        if (gap < 0)
        {
            return CountGroups(address) == 8;
        }

        var head = CountGroups(address[..gap]);
        var tail = CountGroups(address[(gap + 2)..]);
        return head is not null && tail is not null && head + tail <= 7;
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
        var hexadecimal = endsWithIpv4 ? groups[..^1] : groups;
        var wellFormed =
            hexadecimal.All(group => group.Length is >= 1 and <= 4 && group.All(char.IsAsciiHexDigit))
            && (!endsWithIpv4 || IsIpv4(groups[^1]));
        var count = hexadecimal.Length + (endsWithIpv4 ? 2 : 0);
        return wellFormed ? count : null;
    }

    private static bool IsIpv4(string text) =>
        text.Split('.') is { Length: 4 } parts && parts.All(part => byte.TryParse(part, out _));
}
