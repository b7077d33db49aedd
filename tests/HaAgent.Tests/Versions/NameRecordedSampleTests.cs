using System.Reflection;
using HaAgent.Configuration.Local;
using HaAgent.Core.Reasons;
using HaAgent.Hosting.Options;
using HaAgent.Hosting.SelfRestart;
using HaAgent.Model.Events;
using HaAgent.Model.Findings;
using HaAgent.Model.Settings;
using HaAgent.Registration;
using HaAgent.Testing;
using Microsoft.Extensions.Logging;
using static HaAgent.Testing.Versions.RecordedFormats;

namespace HaAgent.Tests.Versions;

/// <summary>The names that operators put into configuration files, units and alert rules.</summary>
public sealed class NameRecordedSampleTests
{
    /// <summary>The released defaults that lost data, and that were replaced as CHANGELOG.md describes.</summary>
    private static readonly string[] ReplacedDefaults = ["haagent.diverged_wal.required: Boolean, default false"];

    [Fact]
    public void KeepsLocalSettings()
    {
        var offered = DescribeChildren(AgentSchema.Local, "").ToList();
        var replaced = ReplacedDefaults.Where(fact => offered.Contains(fact.Split(", default")[0]));
        AssertOffered("settings/local.txt", offered.Concat(replaced));
    }

    [Fact]
    public void KeepsDynamicSettings() =>
        AssertOffered("settings/dynamic.txt", DescribeChildren(ClusterSchema.Dynamic, ""));

    [Fact]
    public void KeepsEnvironmentVariables() =>
        AssertOffered(
            "settings/variables.txt",
            EnvironmentOverlay.ListVariables(AgentSchema.Local).Select(variable => variable.Name)
        );

    [Fact]
    public void KeepsAgentOptions()
    {
        var options = AgentArguments
            .Usage.Split([' ', '\n', '[', ']', '|'])
            .Where(word => word.StartsWith('-') && AgentArguments.Parse([word, "value"], out _) is not null);
        AssertOffered("cli/haagent.txt", options.Append(InPlaceRestart.CheckCommand));
    }

    [Fact]
    public void KeepsFindingIds() => AssertOffered("ids/findings.txt", FindingCatalog.All.Select(kind => kind.Id));

    /// <summary>Each list is one fact, because an older version cannot read a finding with an added value.</summary>
    [Fact]
    public void AddsNoSeverityOrQuestion() =>
        AssertOffered(
            "ids/finding-classes.txt",
            [string.Join(' ', Enum.GetNames<Severity>()), string.Join(' ', Enum.GetNames<Question>())]
        );

    [Fact]
    public void KeepsEventKinds() => AssertOffered("ids/event-kinds.txt", EventKinds.All);

    [Fact]
    public void KeepsReasonIds() => AssertOffered("ids/reasons.txt", Enum.GetNames<ReasonId>());

    [Fact]
    public void KeepsDocumentedLogEventIds()
    {
        var documented = File.ReadLines(Checkout.GetPath("docs/reference/logs.md"))
            .Where(line => line.StartsWith('|'))
            .SelectMany(line => line.Split('|')[1].Split(',', StringSplitOptions.TrimEntries));
        var agent = typeof(AgentSchema).Assembly;
        var libraries = agent
            .GetReferencedAssemblies()
            .Where(name => name.FullName.StartsWith("HaAgent.", StringComparison.Ordinal))
            .Select(Assembly.Load);
        var declared =
            from type in libraries.Append(agent).SelectMany(assembly => assembly.DefinedTypes)
            from method in type.DeclaredMethods
            from message in method.GetCustomAttributes<LoggerMessageAttribute>()
            select $"{message.EventId}";

        AssertOffered("ids/log-events.txt", declared.Intersect(documented));
    }

    private static IEnumerable<string> DescribeChildren(SettingSchema node, string prefix) =>
        node
            .Children.SelectMany(child => Describe(child.Value, prefix + child.Key))
            .Concat(node.AnyChild is { } any ? Describe(any, prefix + "*") : []);

    private static IEnumerable<string> Describe(SettingSchema node, string path)
    {
        var type = node.Setting.Type;
        var defaultValue = node.Setting.Default is { } value ? $", default {value.ToJsonString()}" : "";
        return
        [
            $"{path}: {type.Kind}{defaultValue}",
            .. type.Choices.Concat(type.Spellings).Select(choice => $"{path} = {choice}"),
            .. DescribeChildren(node, path + "."),
        ];
    }
}
