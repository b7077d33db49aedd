using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Validation;

/// <summary>The settings in a configuration that this version does not support.</summary>
/// <param name="Errors">
/// Errors that prevent startup, because ignoring the setting could lose data or weaken security.
/// </param>
/// <param name="Notices">Warnings, to be logged once, about settings that are ignored or handled differently.</param>
public sealed record UnsupportedFeatureReport(
    ImmutableArray<ConfigurationException> Errors,
    ImmutableArray<string> Notices
);

/// <summary>
/// Finds Patroni settings that this version does not support, so that none is ignored without a warning.
/// </summary>
/// <remarks>
/// The keys inside the DCS section and the <c>postgresql</c> section are checked where they are read.
/// </remarks>
public static class UnsupportedFeatureCheck
{
    private const string UnsupportedDcsMessage =
        "this version supports only etcd and Consul as the DCS. Replace the section with etcd3 or consul.";

    /// <summary>The sections that are rejected unless they are empty.</summary>
    private static readonly (string Name, string Remedy)[] UnsupportedSections =
    [
        ("citus", "this version does not support Citus clusters. Remove the section, or keep Patroni on these nodes."),
        ("exhibitor", UnsupportedDcsMessage),
        ("kubernetes", UnsupportedDcsMessage),
        ("raft", UnsupportedDcsMessage),
        ("zookeeper", UnsupportedDcsMessage),
    ];

    private static readonly (string Path, string Notice)[] IgnoredSettings =
    [
        (
            "bootstrap.users",
            // This is Patroni's wording, including the grammatical error.
            "User creation is not be supported starting from v4.0.0. Please use \"bootstrap.post_bootstrap\" script to create users."
        ),
    ];

    private static readonly (string Path, string Needed)[] DependentSettings =
    [
        ("ctl.keyfile", "ctl.certfile"),
        ("etcd.password", "etcd.username"),
        ("etcd3.password", "etcd3.username"),
        ("restapi.ciphers", "restapi.certfile"),
    ];

    public static UnsupportedFeatureReport Check(JsonObject root)
    {
        var errors = ImmutableArray.CreateBuilder<ConfigurationException>();
        var notices = ImmutableArray.CreateBuilder<string>();
        errors.AddRange(Placeholder.GetErrors(root));
        foreach (var (name, remedy) in UnsupportedSections.Where(section => PythonTruth.IsTruthy(root[section.Name])))
        {
            errors.Add(new ConfigurationException(name, value: null, remedy));
        }

        notices.AddRange(
            IgnoredSettings
                .Where(setting => PythonTruth.IsTruthy(SettingTree.Find(root, setting.Path)))
                .Select(setting => setting.Path + ": " + setting.Notice)
        );
        notices.AddRange(
            from setting in DependentSettings
            where PythonTruth.IsTruthy(SettingTree.Find(root, setting.Path))
            where !PythonTruth.IsTruthy(SettingTree.Find(root, setting.Needed))
            select $"{setting.Path}: has no effect without {setting.Needed}."
        );
        CheckDcsSections(root, notices);
        CheckWatchdog(root, notices);
        CheckBootstrap(root, errors, notices);
        return new UnsupportedFeatureReport(errors.ToImmutable(), notices.ToImmutable());
    }

    private static void CheckDcsSections(JsonObject root, ImmutableArray<string>.Builder notices)
    {
        if (DcsSections.Find(root) is not var (name, section))
        {
            return;
        }

        if (name == "etcd")
        {
            notices.Add(
                "etcd: this section is accessed through etcd's v3 API, as if it were named etcd3. If Patroni runs with this section, the two agents cannot share the cluster: see docs/migration.md. Otherwise rename it to etcd3."
            );
        }

        var scheme = ValueParsers.GetText(
            section["url"] ?? section[name == DcsSections.Consul ? "scheme" : "protocol"]
        );
        if (scheme?.Split(':')[0] == Uri.UriSchemeHttp && PythonTruth.IsTruthy(section["cacert"] ?? section["cert"]))
        {
            notices.Add($"{name}: the certificates are ignored, because the section selects http.");
        }

        if (name == DcsSections.Consul)
        {
            CheckConsulSection(section, notices);
        }

        notices.AddRange(
            DcsSections
                .Supported.Where(other => other != name && DcsSections.IsConfigured(root, other))
                .Select(other =>
                    $"{other}: is ignored, because the {name} section is also present and takes precedence. Remove one of them."
                )
        );
    }

    private static void CheckConsulSection(JsonObject section, ImmutableArray<string>.Builder notices)
    {
        if (PythonTruth.IsTruthy(section["checks"]))
        {
            notices.Add(
                "consul.checks: is ignored. A failed health check would release the leader lock while the primary still accepts writes. Remove the setting."
            );
        }

        notices.AddRange(
            from tag in ValueParsers.ParseList(section["service_tags"])
            where tag.ToLowerInvariant() is "primary" or "master" or "replica" or "standby-leader"
            select $"consul.service_tags = '{tag}': is registered only while this member has that role. Remove it."
        );
        var url = ValueParsers.GetText(section["url"]);
        var scheme = string.IsNullOrEmpty(url) ? ValueParsers.GetText(section["scheme"]) : url;
        var usesTls = scheme?.StartsWith(Uri.UriSchemeHttps, StringComparison.OrdinalIgnoreCase) == true;
        if (usesTls && ValueParsers.ParseBool(section["verify"]) == false)
        {
            notices.Add(
                PythonTruth.IsTruthy(section["cacert"])
                    ? "consul.verify = 'false': is ignored, because consul.cacert is set. Consul's certificate is verified."
                    : "consul.verify = 'false': Consul's certificate is not verified, so an attacker on the network can pose as Consul. Set consul.cacert."
            );
        }
    }

    private static void CheckWatchdog(JsonObject root, ImmutableArray<string>.Builder notices)
    {
        if (root["watchdog"] is JsonObject section && WatchdogOptions.ParseMode(section["mode"]) is null)
        {
            notices.Add(
                $"watchdog.mode = '{TextualForm.Format(section["mode"])}': expected off, automatic or required; off is used."
            );
        }
    }

    private static void CheckBootstrap(
        JsonObject root,
        ImmutableArray<ConfigurationException>.Builder errors,
        ImmutableArray<string>.Builder notices
    )
    {
        if (SettingTree.Find(root, "bootstrap.dcs") is not JsonObject dcs)
        {
            return;
        }

        var commands = OperatorCommands.Read(dcs["postgresql"] as JsonObject ?? [], null, []);
        foreach (var unsupported in UnsupportedSettings.Find(dcs, commands))
        {
            var path = "bootstrap.dcs." + unsupported.Name;
            if (unsupported.EndangersCommits)
            {
                errors.Add(
                    new ConfigurationException(
                        path,
                        unsupported.Value,
                        "this version cannot apply this setting. Remove it."
                    )
                );
            }
            else
            {
                notices.Add($"{path} = '{unsupported.Value}': this version ignores this setting.");
            }
        }
    }
}
