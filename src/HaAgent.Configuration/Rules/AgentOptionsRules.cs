using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Generating;
using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Rules;

/// <summary>The settings in a configuration that this version does not support.</summary>
/// <param name="Refusals">
/// Errors that prevent startup, because ignoring the setting could lose data or weaken security.
/// </param>
/// <param name="Notices">Warnings, to be logged once, about settings that are ignored or handled differently.</param>
public sealed record OptionFindings(ImmutableArray<ConfigurationException> Refusals, ImmutableArray<string> Notices);

/// <summary>
/// Finds Patroni settings that this version does not support, so that none is ignored without a warning.
/// </summary>
/// <remarks>
/// The keys inside the <c>etcd3</c> and <c>postgresql</c> sections are checked where those sections are read.
/// </remarks>
public static class AgentOptionsRules
{
    private const string OtherStore = "this version supports only etcd as the DCS. Replace the section with etcd3.";

    /// <summary>The sections that are rejected unless they are empty.</summary>
    private static readonly (string Name, string Remedy)[] RefusedSections =
    [
        ("citus", "this version does not support Citus clusters. Remove the section, or keep Patroni on these nodes."),
        ("consul", "Consul is planned, but not supported in this version. Replace the section with etcd3."),
        ("exhibitor", OtherStore),
        ("kubernetes", OtherStore),
        ("raft", OtherStore),
        ("zookeeper", OtherStore),
    ];

    private static readonly (string Path, string Notice)[] Notices =
    [
        (
            "bootstrap.users",
            "User creation is not be supported starting from v4.0.0. Please use \"bootstrap.post_bootstrap\" script to create users."
        ),
    ];

    public static OptionFindings Check(JsonObject root)
    {
        var refusals = ImmutableArray.CreateBuilder<ConfigurationException>();
        var notices = ImmutableArray.CreateBuilder<string>();
        refusals.AddRange(Placeholder.Refusals(root));
        foreach (var (name, remedy) in RefusedSections.Where(section => Truthy.Is(root[section.Name])))
        {
            refusals.Add(new ConfigurationException(name, value: null, remedy));
        }

        notices.AddRange(
            Notices
                .Where(setting => Truthy.Is(SettingTree.At(root, setting.Path)))
                .Select(setting => setting.Path + ": " + setting.Notice)
        );
        Store(root, notices);
        Watchdog(root, notices);
        Bootstrap(root, refusals, notices);
        return new OptionFindings(refusals.ToImmutable(), notices.ToImmutable());
    }

    private static void Store(JsonObject root, ImmutableArray<string>.Builder notices)
    {
        if (DcsSections.Find(root) is not ("etcd", _))
        {
            return;
        }

        notices.Add(
            "etcd: this section is accessed through etcd's v3 API, as if it were named etcd3. Rename it to etcd3."
        );
        if (DcsSections.IsGiven(root, "etcd3"))
        {
            notices.Add(
                "etcd3: is ignored, because the etcd section is also present and takes precedence. Remove one of them."
            );
        }
    }

    private static void Watchdog(JsonObject root, ImmutableArray<string>.Builder notices)
    {
        if (root["watchdog"] is JsonObject section && WatchdogOptions.ModeOf(section["mode"]) is null)
        {
            notices.Add(
                $"watchdog.mode = '{TextualForm.Of(section["mode"])}': expected off, automatic or required; off is used."
            );
        }
    }

    private static void Bootstrap(
        JsonObject root,
        ImmutableArray<ConfigurationException>.Builder refusals,
        ImmutableArray<string>.Builder notices
    )
    {
        if (SettingTree.At(root, "bootstrap.dcs") is not JsonObject dcs)
        {
            return;
        }

        var commands = OperatorCommands.Read(dcs["postgresql"] as JsonObject ?? [], null, []);
        foreach (var found in UnsupportedSettings.In(dcs, commands))
        {
            var path = "bootstrap.dcs." + found.Name;
            if (found.EndangersCommits)
            {
                refusals.Add(
                    new ConfigurationException(path, found.Value, "this version cannot apply this setting. Remove it.")
                );
            }
            else
            {
                notices.Add($"{path} = '{found.Value}': this version ignores this setting.");
            }
        }
    }
}
