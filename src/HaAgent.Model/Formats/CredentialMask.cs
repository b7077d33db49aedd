using System.Text.RegularExpressions;

namespace HaAgent.Model.Formats;

/// <summary>Masks the credentials in free text.</summary>
public static partial class CredentialMask
{
    public const string Text = "<masked>";

    private const RegexOptions AnyCase = RegexOptions.IgnoreCase | RegexOptions.CultureInvariant;

    /// <summary>Masks the credentials in URLs, and the rest of a line after a key such as <c>password=</c>.</summary>
    public static string MaskCredentials(string text) =>
        SecretAssignment().Replace(UrlCredentials().Replace(text, Text), "${key}" + Text);

    /// <summary>
    /// Masks the passwords in a libpq connection string or URI. In a URI, the user name is masked too.
    /// </summary>
    public static string MaskConnectionString(string text) =>
        ConnectionSecret().Replace(UrlCredentials().Replace(text, Text), "${key}" + Text);

    [GeneratedRegex(@"(?<key>(pass(word|wd|phrase)|pwd|secret|token|_key)\w{0,32}\s{0,8}=).*", AnyCase)]
    private static partial Regex SecretAssignment();

    [GeneratedRegex(@"(?<=://)[^\s/]+(?=@)")]
    private static partial Regex UrlCredentials();

    [GeneratedRegex(
        @"(?<key>(password|secret|_key)\s*=\s*)('(\\.|[^'\\])*'?|(\\.|\S)*)",
        AnyCase | RegexOptions.Singleline
    )]
    private static partial Regex ConnectionSecret();
}
