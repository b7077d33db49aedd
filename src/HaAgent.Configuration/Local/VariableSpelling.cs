using HaAgent.Configuration.Options;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Local;

/// <summary>
/// Detects environment variables whose names are probably misspelled security settings, using
/// <see cref="KeySpelling"/>.
/// </summary>
internal static class VariableSpelling
{
    private static readonly string[] EtcdSuffixes =
    [
        "PROTOCOL",
        "CACERT",
        "CERT",
        "USERNAME",
        "PASSWORD",
        "PASSWORD_FILE",
        "PASSWORD_CREDENTIAL",
    ];

    private static readonly string[] ConsulSuffixes =
    [
        "SCHEME",
        "VERIFY",
        "CACERT",
        "CERT",
        "TOKEN",
        "TOKEN_FILE",
        "TOKEN_CREDENTIAL",
    ];

    private static readonly string[] NonEtcdPrefixes =
    [
        "CONSUL_",
        "RESTAPI_",
        "CTL_",
        "SUPERUSER_",
        "REPLICATION_",
        "REWIND_",
    ];

    private static readonly string[] EtcdPrefixes = ["ETCD_", "ETCD3_"];

    /// <summary>
    /// The known variable names in the sections that have security settings, without the <c>PATRONI_</c> or
    /// <c>HAAGENT_</c> prefix.
    /// </summary>
    private static readonly string[] Known =
    [
        .. EnvironmentNames.Fixed.Keys.Where(name => FindSectionPrefix(name) is not null).Order(StringComparer.Ordinal),
        .. EtcdPrefixes.SelectMany(sectionPrefix => EtcdSuffixes.Select(suffix => sectionPrefix + suffix)),
        .. ConsulSuffixes.Select(suffix => "CONSUL_" + suffix),
    ];

    /// <summary>
    /// Returns an error if an unrecognized variable appears to be a misspelled security setting; otherwise null.
    /// </summary>
    /// <param name="prefix"><c>PATRONI_</c> or <c>HAAGENT_</c>.</param>
    /// <param name="name">The name of the variable without the prefix.</param>
    public static VariableError? Check(string prefix, string name)
    {
        var suggestion = KeySpelling.FindIntendedKey(name, Known);
        var sectionPrefix = FindSectionPrefix(suggestion ?? name);
        string[] extraTerms = sectionPrefix == "CONSUL_" ? ["token"] : [];
        if (sectionPrefix is null || (suggestion is null && !KeySpelling.LooksLikeSecuritySetting(name, extraTerms)))
        {
            return null;
        }

        var advice = suggestion is null ? "Remove it, or correct its name." : $"Did you mean {prefix}{suggestion}?";
        var error = new ConfigurationException(prefix + name, value: null, $"is not a known variable. {advice}");
        return new(sectionPrefix.TrimEnd('_').ToLowerInvariant(), error);
    }

    private static string? FindSectionPrefix(string name) =>
        NonEtcdPrefixes
            .Concat(EtcdPrefixes)
            .FirstOrDefault(sectionPrefix => name.StartsWith(sectionPrefix, StringComparison.Ordinal));
}
