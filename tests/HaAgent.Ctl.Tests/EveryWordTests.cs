using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Commands;
using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests;

/// <summary>Generates the possible usage errors for every option and argument of every command.</summary>
public class Every_word_of_every_command
{
    public static TheoryData<string, string> Wrong =>
        [
            .. CommandTable
                .All.SelectMany(command =>
                    OfOptions(command.Spec)
                        .Concat(OfArguments(command.Spec))
                        .Select(error => ($"{command.Spec.Name} {error.Arguments}", error.Message))
                )
                .Concat(OfOptions(CommonOptions.Global)),
        ];

    [Theory]
    [MemberData(nameof(Wrong))]
    public async Task Is_refused_in_its_own_sentence(string words, string sentence)
    {
        var result = await new Call(Given.Three()).RunAsync(words.Split(" ", StringSplitOptions.RemoveEmptyEntries));
        Assert.Equal((2, ""), (result.Code, result.Out));
        Assert.StartsWith("Usage: haagentctl ", result.Error, Ordinal);
        Assert.EndsWith($" --help' for help.\n\nError: {sentence}\n", result.Error, Ordinal);
    }

    private static IEnumerable<(string Arguments, string Message)> OfOptions(CommandSpec spec)
    {
        var arguments = string.Concat(
            spec.Arguments.Where(argument => argument.Count == ArgumentCount.One)
                .Select(argument => (argument.Choices.Length > 0 ? argument.Choices[0] : "batman") + " ")
        );
        return OfOptions(spec.Options)
            .Append(("--nonsense", "No such option: --nonsense"))
            .Append(("-?", "No such option: -?"))
            .Select(error => (arguments + error.Item1, error.Item2));
    }

    private static IEnumerable<(string Words, string Sentence)> OfOptions(OptionSpec[] options) =>
        options.SelectMany(option => option.Names.SelectMany(name => GetErrorsForName(option, name)));

    private static IEnumerable<(string Words, string Sentence)> GetErrorsForName(OptionSpec option, string name)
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

    private static IEnumerable<(string Arguments, string Message)> OfArguments(CommandSpec spec)
    {
        if (spec.Arguments.FirstOrDefault(argument => argument.Count == ArgumentCount.One) is { } needed)
        {
            yield return ("", $"Missing argument '{needed.Name}'.");
        }

        if (spec.Arguments.All(argument => argument.Count != ArgumentCount.Any))
        {
            var full = string.Join(
                ' ',
                spec.Arguments.Select(argument => argument.Choices.Length > 0 ? argument.Choices[0] : "batman")
            );
            yield return ($"{full} one", "Got unexpected extra argument (one)");
            yield return ($"{full} one two", "Got unexpected extra arguments (one two)");
        }
    }
}
