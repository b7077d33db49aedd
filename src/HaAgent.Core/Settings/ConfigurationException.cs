namespace HaAgent.Core.Settings;

/// <summary>
/// A user's mistake in the configuration: which setting, what it holds, what to do. Never shown with a stack trace.
/// </summary>
public sealed class ConfigurationException : Exception
{
    /// <param name="setting">Full path, e.g. <c>restapi.listen</c>.</param>
    /// <param name="value">What it holds, as text; null when missing or secret.</param>
    /// <param name="remedy">A sentence that tells what to do.</param>
    public ConfigurationException(string setting, string? value, string remedy)
        : base(Printable(setting) + (value is null ? $": {remedy}" : $" = '{Printable(value)}': {remedy}"))
    {
        Setting = setting;
        Value = value;
    }

    /// <summary>For errors whose text is contract.</summary>
    public ConfigurationException(string text)
        : base(text) { }

    private ConfigurationException(string setting, string? value, string text, bool _)
        : base(text)
    {
        Setting = setting;
        Value = value;
    }

    public string? Setting { get; }
    public string? Value { get; }

    /// <summary>For errors whose text is contract and whose setting is known.</summary>
    public static ConfigurationException WithText(string setting, string? value, string text) =>
        new(setting, value, text, true);

    /// <summary>
    /// A value for a message: on one line, cut after 300 characters, and without the <c>user:password</c> of an address
    /// or what follows <c>password:</c> or <c>password=</c>.
    /// </summary>
    public static string Printable(string value)
    {
        const int MaxLength = 300;
        var masked = MaskAfterPassword(MaskUserInfo(value));
        var shown = masked.Length > MaxLength ? masked[..MaxLength] + "..." : masked;
        return string.Concat(shown.Select(c => char.IsControl(c) ? $"\\x{(int)c:x2}" : c.ToString()));
    }

    private static string MaskAfterPassword(string value)
    {
        var key = value.IndexOf("password", StringComparison.OrdinalIgnoreCase);
        var separator = key < 0 ? -1 : value.IndexOfAny([':', '='], key);
        return separator < 0 ? value : value[..(separator + 1)] + "***";
    }

    private static string MaskUserInfo(string value)
    {
        var at = value.LastIndexOf('@');
        var scheme = at < 0 ? -1 : value.IndexOf("://", 0, at, StringComparison.Ordinal);
        var start = scheme < 0 ? 0 : scheme + "://".Length;
        var hasPassword = at > start && value.AsSpan(start, at - start).Contains(':');
        return hasPassword ? $"{value[..start]}***{value[at..]}" : value;
    }
}
