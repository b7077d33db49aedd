using System.Diagnostics;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Yaml;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.DcsAccess;
using HaAgent.Ctl.Editing;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Events;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Interaction;
using HaAgent.Diagnostics.Events;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;

namespace HaAgent.Ctl.Commands;

/// <summary><c>edit-config</c>: changes the dynamic configuration after showing a diff.</summary>
internal sealed class EditConfigCommand : CtlCommand
{
    private static readonly OptionSpec Quiet = new(["--quiet", "-q"], OptionKind.Flag, "Do not show changes.");

    private static readonly OptionSpec Set = new(
        ["--set", "-s"],
        OptionKind.Text,
        "Set a value, such as a.b.c=value. Can be repeated.",
        "NAME=VALUE"
    );

    private static readonly OptionSpec Parameter = new(
        ["--pg", "-p"],
        OptionKind.Text,
        "Set a PostgreSQL parameter, name=value. Short for -s postgresql.parameters.name=value.",
        "NAME=VALUE"
    );

    private static readonly OptionSpec ApplyFile = new(
        ["--apply"],
        OptionKind.Text,
        "Merge a YAML file into the configuration. Use - for stdin.",
        "FILE"
    );

    private static readonly OptionSpec Prune = new(
        ["--prune"],
        OptionKind.Flag,
        "With --apply, also remove the settings that only the previous --prune has made."
    );

    private static readonly OptionSpec ReplaceFile = new(
        ["--replace"],
        OptionKind.Text,
        "Replace the configuration with a YAML file. Use - for stdin.",
        "FILE"
    );

    public override CommandSpec Spec { get; } =
        new(
            "edit-config",
            "Edit the dynamic configuration.",
            [CommonOptions.OptionalCluster],
            [
                CommonOptions.Group,
                Quiet,
                Set,
                Parameter,
                ApplyFile,
                Prune,
                ReplaceFile,
                CommonOptions.Force,
                CommonOptions.Reason,
                CommonOptions.Help,
            ]
        )
        {
            Topic = CommandTopic.ClusterConfiguration,
            Details =
            [
                "Without -s, -p, --apply or --replace, the command opens an editor. It shows the change as a diff and "
                    + "asks for confirmation. The write fails if the configuration was changed concurrently. Members "
                    + "apply the change within loop_wait seconds.",
            ],
            Examples =
            [
                new CommandExample("edit-config demo", "Edit the configuration in $EDITOR."),
                new CommandExample(
                    "edit-config demo -p max_connections=200 -s ttl=20",
                    "Change two settings without an editor. The value null removes a setting."
                ),
            ],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context)
    {
        var cluster = await context.Dcs.ReadAsync();
        var stored = cluster.Config
            ?? throw new CtlException(
                $"The config key does not exist in the cluster {context.ClusterName}. Check the name, and start an agent, which writes the key even if its server cannot start."
            );

        var before = StoredConfig.Parse(stored);
        var after = await EditAsync(context, args, before);

        // The input may be a copy of GET /config, which masks secrets. Storing the mask would overwrite a secret.
        if (SecretMask.Restore(after, before) is { } maskedPath)
        {
            throw new CtlException(
                $"{maskedPath} contains {SecretMask.Text}, which GET /config shows for a secret. Give the real value."
            );
        }

        await ChangeValidator.ValidateAsync(context, cluster, before, after);
        if (StoredConfig.AreEqual(before, after))
        {
            if (!args.Has(Quiet))
            {
                context.Terminal.WriteLine("Not changed");
            }

            return;
        }

        if (!args.Has(Quiet))
        {
            var diff = UnifiedDiff.Create(StoredConfig.ToYaml(before), StoredConfig.ToYaml(after));
            await DiffDisplay.ShowAsync(context, diff);
        }

        if (await ConfirmWriteAsync(context, args))
        {
            await ChangeAnnouncement.SendAsync(context, cluster, RequestSubjects.ForConfig(after));

            // The write is conditional, so that it cannot undo a change that was made while the operator was editing.
            var json = JsonText.Compact(after);
            ReportOutcome(context, await context.Dcs.WriteAsync(DcsRecord.Config, json, stored.Version), json);
        }
        else
        {
            context.MarkFailed();
        }
    }

    /// <summary>
    /// Returns the changed configuration. As in <c>patronictl</c>, the options apply in a fixed order, regardless of
    /// the command line: <c>--replace</c>, <c>--apply</c>, <c>-s</c>, <c>-p</c>.
    /// </summary>
    private static async Task<JsonObject> EditAsync(CtlContext context, ParsedArguments args, JsonObject before)
    {
        if (args.Has(Prune) && !args.Has(ApplyFile))
        {
            throw new CtlException("--prune needs --apply.");
        }

        OptionSpec[] changeOptions = [Set, Parameter, ApplyFile, ReplaceFile];
        if (!changeOptions.Any(args.Has))
        {
            var text = await ExternalEditor.EditAsync(context, StoredConfig.ToYaml(before));
            return ParseMapping(text, "the edited configuration");
        }

        var after = before.DeepClone().AsObject();
        if (args.GetText(ReplaceFile) is { } replacement)
        {
            after.Clear();
            MergePatch.Apply(after, await ReadFileAsync(context, replacement));
        }

        if (args.GetText(ApplyFile) is { } file)
        {
            var patch = await ReadFileAsync(context, file);
            if (args.Has(Prune))
            {
                ManagedKeys.Apply(after, patch);
            }
            else
            {
                MergePatch.Apply(after, patch);
            }
        }

        foreach (var assignment in args.GetAll(Set))
        {
            SettingAssignment.Apply(after, assignment);
        }

        foreach (var assignment in args.GetAll(Parameter))
        {
            SettingAssignment.ApplyParameter(after, assignment);
        }

        return after;
    }

    private static async Task<JsonObject> ReadFileAsync(CtlContext context, string file) =>
        ParseMapping(await InputFile.ReadAsync(context, file, InputLimit.Configuration), file == "-" ? "stdin" : file);

    private static JsonObject ParseMapping(string text, string source) =>
        Yaml11.Parse(text, source) as JsonObject
        ?? throw new CtlException($"{source} is not a YAML map. Write settings as 'name: value'.");

    private static async Task<bool> ConfirmWriteAsync(CtlContext context, ParsedArguments args)
    {
        if (context.IsForced)
        {
            return true;
        }

        if (args.GetText(ApplyFile) == "-" || args.GetText(ReplaceFile) == "-")
        {
            // The change was read from stdin, so the confirmation cannot be read from there.
            context.Terminal.WriteLine("Use --force option to apply changes");
            return false;
        }

        return await context.Prompts.ConfirmAsync("Apply these changes?");
    }

    private static void ReportOutcome(CtlContext context, WriteOutcome outcome, string json)
    {
        switch (outcome)
        {
            case WriteOutcome.Written:
                context.Terminal.WriteLine("Configuration changed");
                break;
            case WriteOutcome.Conflict:
                throw new CtlException("Config modification aborted due to concurrent changes");
            case WriteOutcome.Unknown:
                throw new CtlException("The DCS did not confirm the change. Check with show-config, then try again.");
            case WriteOutcome.Denied:
                throw new CtlException(ConfigDocument.DescribeDenial(json, context.Dcs.LastFailure));
            default:
                throw new UnreachableException();
        }
    }
}
