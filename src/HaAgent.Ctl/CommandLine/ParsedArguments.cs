using System.Globalization;

namespace HaAgent.Ctl.CommandLine;

/// <summary>The validated options and positional arguments of a command line.</summary>
internal sealed class ParsedArguments(
    IReadOnlyList<(OptionSpec Option, string? Value)> options,
    IReadOnlyDictionary<ArgumentSpec, string[]> arguments
)
{
    public bool Has(OptionSpec option) => options.Any(given => given.Option == option);

    /// <summary>Returns the last value given for the option, or null if the option is absent.</summary>
    public string? Text(OptionSpec option) => options.LastOrDefault(given => given.Option == option).Value;

    public double? Number(OptionSpec option) =>
        Text(option) is { } text ? double.Parse(text, NumberStyles.Float, CultureInfo.InvariantCulture) : null;

    /// <summary>Returns all values given for the option, in order.</summary>
    public string[] All(OptionSpec option) =>
        [.. options.Where(given => given.Option == option).Select(given => given.Value!)];

    public string[] All(ArgumentSpec argument) => arguments.GetValueOrDefault(argument, []);

    public string? One(ArgumentSpec argument) => All(argument).FirstOrDefault();
}
