using HaAgent.Core.Settings;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Commands;
using HaAgent.Ctl.Manual;
using HaAgent.Ctl.Settings;

namespace HaAgent.Ctl;

/// <summary>Parses the command line, runs the command and maps the outcome to an exit code.</summary>
internal static class CtlProgram
{
    private const int Success = 0;
    private const int Failure = 1;
    private const int Misused = 2;

    public static async Task<int> RunAsync(string[] words, CtlHost host)
    {
        var terminal = host.Terminal;
        var cancellationToken = host.Interrupts.Stop;
        try
        {
            return await DispatchAsync(words, host, cancellationToken);
        }
        catch (UsageException misuse)
        {
            await terminal.Error.WriteAsync(UsageText.Error(host.Program, misuse));
            return Misused;
        }
        catch (Exception exception) when (exception is CtlException or ConfigurationException)
        {
            await terminal.Error.WriteAsync($"Error: {exception.Message}\n");
            return Failure;
        }
        catch (Exception end)
            when (end is AbortedException
                || (end is OperationCanceledException && cancellationToken.IsCancellationRequested)
            )
        {
            await terminal.Error.WriteAsync("Aborted!\n");
            return Failure;
        }
    }

    private static async Task<int> DispatchAsync(string[] words, CtlHost host, CancellationToken cancellationToken)
    {
        var (globals, left) = WordParser.Global(CommonOptions.Global, words);
        var isColoured = Colour.IsWanted(host.Terminal, host.Variable);
        if (globals.Has(CommonOptions.Help))
        {
            await host.Terminal.Out.WriteAsync(RenderGeneralHelp(host, isColoured));
            return Success;
        }

        if (left.Length == 0)
        {
            await host.Terminal.Error.WriteAsync(RenderGeneralHelp(host, isColoured: false));
            return Misused;
        }

        var command = CommandTable.Find(left[0])
            ?? throw new UsageException(command: null, $"No such command '{left[0]}'.");
        var args = WordParser.Command(command.Spec, left[1..]);
        if (args.Has(CommonOptions.Help))
        {
            await host.Terminal.Out.WriteAsync(new HelpText(host.Program, isColoured).Render(command.Spec));
            return Success;
        }

        if (args.Has(CommonOptions.Group))
        {
            throw new CtlException("Citus clusters are not supported in this version: omit --group.");
        }

        var options = new GlobalOptions(
            globals.Text(CommonOptions.ConfigFile),
            globals.Text(CommonOptions.DcsUrl) ?? NotEmpty(host.Variable("DCS_URL")),
            globals.Has(CommonOptions.Insecure)
        );
        using var context = new CtlContext(host, options);
        await command.RunAsync(args, context, cancellationToken);
        return Success;
    }

    private static string RenderGeneralHelp(CtlHost host, bool isColoured) =>
        new HelpText(host.Program, isColoured).Render(
            CommonOptions.Global,
            [.. CommandTable.All.Select(command => command.Spec)]
        );

    private static string? NotEmpty(string? text) => string.IsNullOrEmpty(text) ? null : text;
}
