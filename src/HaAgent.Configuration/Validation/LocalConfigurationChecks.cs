using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Tls;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Validation;

/// <summary>The checks that <c>--validate-config</c>, startup, a reload and <c>haagentctl</c> have in common.</summary>
public static class LocalConfigurationChecks
{
    private static readonly (string Setting, int? DefaultPort)[] PublishedAddresses =
    [
        ("restapi.connect_address", null),
        ("postgresql.connect_address", 5432),
        ("postgresql.proxy_address", 5432),
    ];

    /// <summary>Checks a reloaded configuration, without using the network.</summary>
    /// <exception cref="ConfigurationException">
    /// The configuration is invalid. The caller must keep the old one.
    /// </exception>
    public static void RequireReloadable(JsonObject root)
    {
        ThrowFirst([.. UnsupportedFeatureCheck.Check(root).Errors, .. GetAgentErrors(root)]);
        _ = MemberTls.CreateForAgent(CtlOptions.Read(root));
    }

    /// <summary>Returns the errors in all sections.</summary>
    internal static IEnumerable<ConfigurationException> GetAgentErrors(JsonObject root) =>
        [
            .. SettingTypeChecker.CheckClient(root),
            .. SettingTypeChecker.CheckAgent(root),
            .. ConnectionSecurityChecks.CheckAgent(root),
            .. GetAddressErrors(root),
        ];

    internal static void ThrowFirst(IEnumerable<ConfigurationException> errors)
    {
        if (errors.FirstOrDefault() is { } first)
        {
            throw first;
        }
    }

    /// <summary>
    /// Returns the errors in the addresses that this node publishes as URLs in its member key in the DCS. The other
    /// members must be able to parse those URLs.
    /// </summary>
    private static IEnumerable<ConfigurationException> GetAddressErrors(JsonObject root)
    {
        foreach (var (setting, defaultPort) in PublishedAddresses)
        {
            var text = ValueParsers.GetText(SettingTree.Find(root, setting));
            if (!string.IsNullOrWhiteSpace(text) && !IsAddress(text, defaultPort))
            {
                yield return new ConfigurationException(
                    setting,
                    text,
                    "expected <HOST>:<PORT> with a port from 0 to 65535."
                );
            }
        }
    }

    private static bool IsAddress(string text, int? defaultPort) =>
        ValueParsers.ParseHostAndPort(text, defaultPort) is ({ Length: > 0 } host, _)
        && !host.Any(c => char.IsWhiteSpace(c) || char.IsControl(c) || c is '/' or '@' or '?' or '#');
}
