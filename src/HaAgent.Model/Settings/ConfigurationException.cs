using HaAgent.Model.Formats;

namespace HaAgent.Model.Settings;

/// <summary>
/// A configuration error, which is shown without a stack trace. The message usually names the setting, its value and
/// the remedy.
/// </summary>
public sealed class ConfigurationException : Exception
{
    /// <summary>Creates an error about one setting.</summary>
    /// <param name="setting">The full path, for example <c>restapi.listen</c>.</param>
    /// <param name="value">The value as text; null if it is missing or secret.</param>
    /// <param name="remedy">A sentence that says how to fix the error.</param>
    public ConfigurationException(string setting, string? value, string remedy)
        : base(ToPrintable(setting) + (value is null ? $": {remedy}" : $" = '{ToPrintable(value)}': {remedy}"))
    {
        Setting = setting;
        Value = value;
    }

    /// <summary>Creates an error with exactly the given message, such as one that Patroni defines.</summary>
    public ConfigurationException(string text)
        : base(text) { }

    /// <summary>The full path of the setting; null if the error does not concern a single one.</summary>
    public string? Setting { get; private init; }

    /// <summary>The value as text; null if it is missing or secret.</summary>
    public string? Value { get; private init; }

    /// <summary>Creates an error about one setting, with exactly the given message.</summary>
    public static ConfigurationException WithMessage(string setting, string? value, string text) =>
        new(text) { Setting = setting, Value = value };

    /// <summary>Throws one error that has a line for each message, unless there is none.</summary>
    /// <exception cref="ConfigurationException">There is a message.</exception>
    public static void ThrowIfAny(IReadOnlyCollection<string> messages)
    {
        if (messages.Count > 0)
        {
            throw new ConfigurationException(string.Join('\n', messages));
        }
    }

    /// <summary>Returns this error, preceded by a line for each message that may name its cause.</summary>
    public ConfigurationException WithCauses(IEnumerable<string> causes) =>
        new(string.Join('\n', causes.Append(Message))) { Setting = Setting, Value = Value };

    /// <summary>
    /// Returns a value in a form that is safe for a message. Control characters are escaped, and the text is truncated
    /// to 300 characters. The <c>user:password</c> of a URL is masked, and so is anything after <c>password:</c>,
    /// <c>password=</c>, <c>token:</c> or <c>token=</c>.
    /// </summary>
    public static string ToPrintable(string value)
    {
        const int MaxLength = 300;
        return PrintableText.Excerpt(MaskAfter("token", MaskAfter("password", MaskUserInfo(value))), MaxLength);
    }

    private static string MaskAfter(string keyName, string value)
    {
        var key = value.IndexOf(keyName, StringComparison.OrdinalIgnoreCase);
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
