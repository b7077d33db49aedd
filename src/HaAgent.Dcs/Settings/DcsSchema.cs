using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Platform.Network;
using static HaAgent.Model.Settings.SettingTraits;
using static HaAgent.Model.Settings.SettingTypes;

namespace HaAgent.Dcs.Settings;

/// <summary>The declarations that the sections of all DCS backends have in common.</summary>
internal static class DcsSchema
{
    /// <summary>Only one section is used, and only one form of the address in it.</summary>
    public const SettingTraits Traits = CheckedWhenUsed | ClearedByEmptyVariable;

    public static readonly SettingType<string> Scheme = OneOf("http", "https");

    /// <summary>A URL that begins with <c>https:</c> makes the setting for the scheme unnecessary.</summary>
    public static readonly SettingProtection SchemeProtection = new(SettingProtection.TlsNames, Applies: section =>
        !TextualForm.Format(section["proxy"] ?? section["url"]).StartsWith("https:", StringComparison.OrdinalIgnoreCase)
    );

    public static readonly SettingType<string> Address = Scalar
        .Named("HOST or HOST:PORT (with an IPv6 address in brackets)")
        .Where(text => !text.Contains("://", StringComparison.Ordinal), "is a URL. Write host:port, or use url")
        .Where(IsAddress);

    public static readonly SettingSection Tls = new("") { Traits = Traits };

    /// <summary>The CA that signs the server certificates.</summary>
    /// <value>the system's CAs</value>
    public static readonly Setting<string?> CaFile = Tls.Optional("cacert", FilePath)
        .WithSynonyms("cacert", "cafile")
        .Protects();

    /// <summary>The client certificate.</summary>
    public static readonly Setting<string?> Certificate = Tls.Optional("cert", FilePath).WithSynonyms("certfile");

    /// <summary>The private key. Only ZooKeeper's may be encrypted.</summary>
    /// <value>the <c>cert</c> file</value>
    public static readonly Setting<string?> Key = Tls.Optional("key", FilePath).WithSynonyms("keyfile");

    /// <summary>Returns a backend's settings and the TLS settings under one name, such as <c>etcd3</c>.</summary>
    public static IEnumerable<SettingSection> Mount(SettingSection backend, string name) =>
        new[] { backend, Tls }.Select(section =>
            section with
            {
                Path = name,
                VariablePrefix = $"{name.ToUpperInvariant()}_",
            }
        );

    /// <summary>Creates the type of an HTTP or HTTPS URL, which can contain a password.</summary>
    public static SettingType<Uri> Url(int defaultPort) =>
        Scalar.Select(text => ParseUrl(text, defaultPort)) with
        {
            Name = $"a URL, such as http://host:{defaultPort} or https://host:{defaultPort}",
            Traits = Hidden,
        };

    /// <summary>Returns whether a text is a valid <see cref="Address"/>.</summary>
    public static bool IsAddress(string text) =>
        Uri.CheckHostName(ValueParsers.ParseHostAndPort(text, 0)?.Host) != UriHostNameType.Unknown;

    /// <summary>Converts a valid <see cref="Address"/> to a URL. Without a scheme, it uses plain HTTP.</summary>
    public static UriBuilder ToUrl(string? scheme, string address, int defaultPort)
    {
        var (host, port) = ValueParsers.ParseHostAndPort(address, defaultPort)!.Value;
        return new UriBuilder(scheme ?? Uri.UriSchemeHttp, host, port);
    }

    /// <summary>Returns the file that a setting names; null if it is not set.</summary>
    public static SettingFile? ReadFile(Setting<string?> setting, SettingValues section) =>
        SettingFile.IfSet(section.GetChild(setting.Key).Path, setting.Read(section));

    /// <summary>Returns the first certificate or key file that is set, or null.</summary>
    public static SettingFile? FindTlsFile(SettingValues section) =>
        ReadFile(CaFile, section) ?? ReadFile(Certificate, section) ?? ReadFile(Key, section);

    /// <summary>
    /// Rejects TLS settings if the endpoint is plain HTTP. Otherwise an operator who configured TLS would get a
    /// plaintext connection without noticing. The explicit scheme <c>http</c> shows that this is intended.
    /// </summary>
    public static void RejectUnusedTls(SettingValues section, Setting<string?> scheme, Uri endpoint)
    {
        switch (scheme.Read(section), endpoint.Scheme)
        {
            case ("https", "http"):
                throw scheme.CreateError(
                    section,
                    "contradicts the URL, which begins with http://. Change the URL to https://."
                );
            case (null, "http") when FindTlsFile(section) is { } file:
                throw file.CreateError(
                    $"has no effect without TLS. Set {scheme.Key}: https (or an https:// URL), or remove it."
                );
        }
    }

    /// <summary>Warns about certificates in a section that selects plain HTTP.</summary>
    public static IEnumerable<string> WarnAboutUnusedTls(SettingValues section, string? scheme) =>
        scheme == Uri.UriSchemeHttp && PythonTruth.IsTruthy(section[CaFile.Key] ?? section[Certificate.Key])
            ? [$"{section.Path}: the certificates are ignored, because the section selects http."]
            : [];

    private static Uri? ParseUrl(string text, int defaultPort)
    {
        // Uri would also accept "http:\\host".
        if (text.Split("://", 2) is not [_, var rest] || !Uri.TryCreate(text, UriKind.Absolute, out var url))
        {
            return null;
        }

        var isHttp = url.Scheme is "http" or "https";
        if (!isHttp || url.Host.Length == 0)
        {
            return null;
        }

        // Uri reports a missing port as 80 or 443, which the URL could also specify explicitly.
        var authority = rest.Split('/', '?', '#')[0].Split('@')[^1];
        var hasPort = authority.LastIndexOf(':') > authority.LastIndexOf(']');
        return hasPort ? url : new UriBuilder(url) { Port = defaultPort }.Uri;
    }
}
