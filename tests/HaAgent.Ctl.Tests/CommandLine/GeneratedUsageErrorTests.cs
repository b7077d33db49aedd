using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Commands;
using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.CommandLine;

/// <summary>
/// Generates the possible usage errors for every option and argument of every command, and checks the message for each.
/// </summary>
public class GeneratedUsageErrorTests
{
    public static TheoryData<string, string> UsageErrors =>
        [
            .. CommandRegistry
                .All.SelectMany(command =>
                    GetOptionErrors(command.Spec)
                        .Concat(GetArgumentErrors(command.Spec))
                        .Select(error => ($"{command.Spec.Name} {error.Arguments}", error.Message))
                )
                .Concat(GetOptionErrors(CommonOptions.Global)),
        ];

    [Theory]
    [MemberData(nameof(UsageErrors))]
    public async Task ReportsUsageError(string commandLine, string message)
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers()).RunAsync(
            commandLine.Split(" ", StringSplitOptions.RemoveEmptyEntries)
        );
        // In a Nagios plugin, code 2 means a critical finding.
        var exitCode = commandLine.StartsWith("doctor ", Ordinal) ? 3 : 2;
        Assert.Equal((exitCode, ""), (result.ExitCode, result.Out));
        Assert.StartsWith("Usage: haagentctl ", result.Error, Ordinal);
        Assert.EndsWith($" --help' for help.\n\nError: {message}\n", result.Error, Ordinal);
    }

    private static IEnumerable<(string Arguments, string Message)> GetOptionErrors(CommandSpec spec)
    {
        var arguments = string.Concat(
            spec.Arguments.Where(argument => argument.Arity == ArgumentArity.One)
                .Select(argument => (argument.Choices.Length > 0 ? argument.Choices[0] : "batman") + " ")
        );
        return GetOptionErrors(spec.Options)
            .Append(("--nonsense", "No such option: --nonsense"))
            .Append(("-?", "No such option: -?"))
            .Select(error => (arguments + error.Item1, error.Item2));
    }

    private static IEnumerable<(string Arguments, string Message)> GetOptionErrors(OptionSpec[] options) =>
        options.SelectMany(option => option.Names.SelectMany(name => GetErrorsForName(option, name)));

    private static IEnumerable<(string Arguments, string Message)> GetErrorsForName(OptionSpec option, string name)
    {
        if (option.TakesValue)
        {
            yield return (name, $"Option '{name}' requires an argument.");
        }
        else if (name.StartsWith("--", Ordinal))
        {
            yield return ($"{name}=1", $"Option '{name}' does not take a value.");
        }

        var value = option.Kind == OptionKind.Number ? "1.5s" : "1.5";
        var problem = option.Kind switch
        {
            OptionKind.Integer => "is not a valid integer.",
            OptionKind.Number => "is not a valid float.",
            OptionKind.Choice => $"is not one of {string.Join(", ", option.Choices.Select(choice => $"'{choice}'"))}.",
            _ => null,
        };
        if (problem is not null)
        {
            var allNames = string.Join(" / ", option.Names.Select(alias => $"'{alias}'"));
            yield return ($"{name} {value}", $"Invalid value for {allNames}: '{value}' {problem}");
        }
    }

    private static IEnumerable<(string Arguments, string Message)> GetArgumentErrors(CommandSpec spec)
    {
        if (spec.Arguments.FirstOrDefault(argument => argument.Arity == ArgumentArity.One) is { } required)
        {
            yield return ("", $"Missing argument '{required.Name}'.");
        }

        if (spec.Arguments.All(argument => argument.Arity != ArgumentArity.Any))
        {
            var allArguments = string.Join(
                ' ',
                spec.Arguments.Select(argument => argument.Choices.Length > 0 ? argument.Choices[0] : "batman")
            );
            yield return ($"{allArguments} one", "Got unexpected extra argument (one)");
            yield return ($"{allArguments} one two", "Got unexpected extra arguments (one two)");
        }
    }
}
