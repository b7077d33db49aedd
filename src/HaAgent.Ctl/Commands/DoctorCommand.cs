using System.Globalization;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Doctor.Checks;
using HaAgent.Ctl.Doctor.Gathering;
using HaAgent.Ctl.Doctor.Reporting;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Interaction;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Ctl.Commands;

/// <summary><c>doctor</c>: checks the DCS and all members, and optionally writes a support bundle.</summary>
internal sealed class DoctorCommand : CtlCommand
{
    private static readonly OptionSpec Format = CommonOptions.Format with { Choices = ["pretty", "json"] };

    private static readonly OptionSpec Skip = new(
        ["--skip"],
        OptionKind.Choice,
        "Omit this check. May be repeated.",
        "CHECK"
    )
    {
        Choices = DoctorChecks.Names,
    };

    private static readonly OptionSpec Bundle = new(
        ["--bundle"],
        OptionKind.Flag,
        "Also write a support archive with secrets removed to the current directory."
    );

    private static readonly OptionSpec Output = new(
        ["--output", "-o"],
        OptionKind.Text,
        "Write the support archive to this new .tar.gz file. Implies --bundle.",
        "FILE"
    );

    public override CommandSpec Spec { get; } =
        new(
            "doctor",
            "Check the DCS and all members for problems.",
            [CommonOptions.OptionalCluster],
            [Format, Skip, Bundle, Output, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.Inspection,
            UsageExitCode = DoctorReport.UnknownExitCode,
            Details =
            [
                "The worst findings come first, each with one line of advice. The command changes nothing.",
                "The exit code is that of a Nagios plugin: 0 if all is well, 1 for a warning, 2 for a critical "
                    + "finding, and 3 if nothing is wrong but something could not be checked.",
            ],
            Examples =
            [
                new CommandExample("doctor", "Check the cluster named in the configuration file."),
                new CommandExample("doctor -f json --skip dcs_version", "Omit one check, and print JSON."),
                new CommandExample("doctor --bundle", "Also write an archive for a support request."),
            ],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context)
    {
        string? scope = null;
        EvidenceCollector collector;
        ClusterEvidence evidence;
        try
        {
            scope = context.ClusterName;
            collector = new EvidenceCollector(context, scope);
            evidence = await collector.CollectAsync();
        }
        catch (Exception e) when (e is CtlException or ConfigurationException)
        {
            // Exit code 1 would mean a warning, and a script expects the usual format.
            var finding = Finding.Unknown(
                e.Message.TrimEnd('.'),
                "Correct the command line or the configuration of haagentctl."
            );
            Print(new DoctorReport(scope, [finding with { Check = "setup" }], []), args, context);
            return;
        }

        var report = new DoctorReport(scope, DoctorChecks.Run(evidence, args.GetAll(Skip)), args.GetAll(Skip));
        Print(report, args, context);
        if (args.Has(Bundle) || args.Has(Output))
        {
            var time = evidence.Now.ToString("yyyyMMdd'T'HHmmss'Z'", CultureInfo.InvariantCulture);
            var bundle = new SupportBundle(collector, evidence);
            await bundle.CollectAsync(context.Settings, report);
            WriteBundle(
                bundle,
                args.GetText(Output) ?? $"haagent-{SupportBundle.ToFileName(scope)}-{time}.tar.gz",
                context
            );
        }
    }

    private static void Print(DoctorReport report, ParsedArguments args, CtlContext context)
    {
        context.ExitCode = report.ExitCode;
        context.Terminal.Out.Write(
            args.GetText(Format) == "json" ? JsonText.Spaced(report.ToJson()) + "\n" : report.ToText(context.UseColor)
        );
    }

    private static void WriteBundle(SupportBundle bundle, string path, CtlContext context)
    {
        var error = context.Terminal.Error;
        try
        {
            bundle.Write(path);
        }
        catch (CtlException e)
        {
            error.Write($"Error: {e.Message}\n");
            context.ExitCode = DoctorReport.UnknownExitCode;
            return;
        }

        error.Write(string.Concat(bundle.Missing.Select(missing => $"The bundle lacks {missing}\n")));
        error.Write($"Wrote {path}. Review its contents before you share it.\n");
    }
}
