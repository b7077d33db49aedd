using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Generating;
using HaAgent.Configuration.Options;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Rules;

/// <summary>What a configuration asks for and this version does not do.</summary>
/// <param name="Refusals">The agent must not start: ignoring these could cost data or open a door.</param>
/// <param name="Notices">To be logged once: these are ignored, or done in another way.</param>
public sealed record OptionFindings(ImmutableArray<ConfigurationException> Refusals, ImmutableArray<string> Notices);

/// <summary>Settings of Patroni that this version lacks, by name: none is ever ignored in silence.</summary>
/// <remarks>Those of the store's and the server's own sections are judged where these sections are read.</remarks>
public static class AgentOptionsRules
{
    private const string OtherStore = "this version keeps its state in etcd only. Remove the section and give etcd3.";

    /// <summary>Sections that are refused when they hold anything.</summary>
    private static readonly (string Name, string Remedy)[] RefusedSections =
    [
        ("citus", "this version does not run Citus clusters. Remove the section, or keep Patroni on these nodes."),
        ("consul", "Consul is planned, but not in this version. Remove the section and give etcd3."),
        ("exhibitor", OtherStore),
        ("kubernetes", OtherStore),
        ("raft", OtherStore),
        ("zookeeper", OtherStore),
    ];

    private static readonly (string Path, string Notice)[] Notices =
    [
        (
            "bootstrap.users",
            "User creation is not be supported starting from v4.0.0. "
                + "Please use \"bootstrap.post_bootstrap\" script to create users."
        ),
    ];

    public static OptionFindings Check(JsonObject root)
    {
        var refusals = ImmutableArray.CreateBuilder<ConfigurationException>();
        var notices = ImmutableArray.CreateBuilder<string>();
        refusals.AddRange(Placeholder.Refusals(root));
        foreach (var (name, remedy) in RefusedSections.Where(section => Truthy.Is(root[section.Name])))
        {
            refusals.Add(new ConfigurationException(name, null, remedy));
        }

        notices.AddRange(
            Notices
                .Where(setting => Truthy.Is(At(root, setting.Path)))
                .Select(setting => setting.Path + ": " + setting.Notice)
        );
        Store(root, notices);
        Watchdog(root, notices);
        Bootstrap(root, refusals, notices);
        return new(refusals.ToImmutable(), notices.ToImmutable());
    }

    private static void Store(JsonObject root, ImmutableArray<string>.Builder notices)
    {
        if (DcsSections.Find(root) is not ("etcd", _))
        {
            return;
        }

        notices.Add("etcd: this section is served through etcd's v3 protocol, as if it were named etcd3. Name it so.");
        if (DcsSections.IsGiven(root, "etcd3"))
        {
            notices.Add(
                "etcd3: the section etcd is there too and comes first by name; etcd3 is not used. Remove one "
                    + "of them."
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
        if (At(root, "bootstrap.dcs") is not JsonObject dcs)
        {
            return;
        }

        foreach (
            var found in UnsupportedSettings.In(
                dcs,
                OperatorCommands.Read(dcs["postgresql"] as JsonObject ?? [], null, [])
            )
        )
        {
            var path = "bootstrap.dcs." + found.Name;
            if (found.EndangersCommits)
            {
                refusals.Add(
                    new ConfigurationException(path, found.Value, "this version cannot honour it. Remove it.")
                );
            }
            else
            {
                notices.Add($"{path} = '{found.Value}': this version does not honour it.");
            }
        }
    }

    private static JsonNode? At(JsonObject root, string path)
    {
        JsonNode? node = root;
        foreach (var key in path.Split('.'))
        {
            node = (node as JsonObject)?[key];
        }

        return node;
    }
}
