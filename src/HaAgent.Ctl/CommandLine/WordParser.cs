using System.Globalization;

namespace HaAgent.Ctl.CommandLine;

/// <summary>
/// Parses a command line into options and positional arguments, with the grammar and the error messages of
/// <c>patronictl</c>.
/// </summary>
/// <remarks>
/// Unknown options are errors. A more lenient parser would treat the misspelled option in <c>reload prod --froce</c> as
/// a member name. See docs/adr/0006-packages.md.
/// </remarks>
internal sealed class WordParser
{
    private readonly CommandSpec? _command;
    private readonly OptionSpec[] _options;
    private readonly bool _stopAtFirstArgument;
    private readonly List<(OptionSpec Option, string? Value)> _given = [];
    private readonly List<string> _arguments = [];
    private readonly Queue<string> _words;

    private WordParser(CommandSpec? command, OptionSpec[] options, IEnumerable<string> words, bool stopAtFirstArgument)
    {
        _command = command;
        _options = options;
        _words = new Queue<string>(words);
        _stopAtFirstArgument = stopAtFirstArgument;
    }

    /// <summary>
    /// Parses the global options and returns the remaining tokens, which start with the command name.
    /// </summary>
    /// <exception cref="UsageException">An option is unknown or lacks its value.</exception>
    public static (ParsedArguments Options, string[] Left) Global(OptionSpec[] options, IEnumerable<string> words)
    {
        var parser = new WordParser(command: null, options, words, stopAtFirstArgument: true);
        parser.Sort();
        return (new ParsedArguments(parser._given, new Dictionary<ArgumentSpec, string[]>()), [.. parser._words]);
    }

    /// <summary>
    /// Parses the tokens after the command name. Values are not validated if <c>--help</c> is present.
    /// </summary>
    /// <exception cref="UsageException">The tokens do not match the command's syntax.</exception>
    public static ParsedArguments Command(CommandSpec command, IEnumerable<string> words)
    {
        var parser = new WordParser(command, command.Options, words, stopAtFirstArgument: false);
        parser.Sort();
        if (parser._given.Exists(given => given.Option == CommonOptions.Help))
        {
            return new ParsedArguments([(CommonOptions.Help, null)], new Dictionary<ArgumentSpec, string[]>());
        }

        foreach (var (option, value) in parser._given)
        {
            parser.Check(option, value);
        }

        return new ParsedArguments(parser._given, parser.Deal());
    }

    private void Sort()
    {
        while (_words.TryPeek(out var word))
        {
            if (word == "--")
            {
                _words.Dequeue();
                if (!_stopAtFirstArgument)
                {
                    _arguments.AddRange(_words);
                    _words.Clear();
                }

                return;
            }

            var isOption = word.Length > 1 && word[0] == '-';
            if (!isOption && _stopAtFirstArgument)
            {
                return;
            }

            _words.Dequeue();
            if (!isOption)
            {
                _arguments.Add(word);
            }
            else if (word.StartsWith("--", StringComparison.Ordinal))
            {
                TakeLong(word);
            }
            else
            {
                TakeShort(word);
            }
        }
    }

    private void TakeLong(string word)
    {
        var equals = word.IndexOf('=', StringComparison.Ordinal);
        var name = equals < 0 ? word : word[..equals];
        var option = Find(name);
        if (equals < 0)
        {
            _given.Add((option, option.TakesValue ? NextWord(name) : null));
            return;
        }

        if (!option.TakesValue)
        {
            throw Error($"Option '{name}' does not take a value.");
        }

        _given.Add((option, word[(equals + 1)..]));
    }

    /// <summary>
    /// Parses short options, which can be combined: <c>-Wt</c> is two flags, and <c>-fjson</c> is an option with its
    /// value.
    /// </summary>
    private void TakeShort(string word)
    {
        for (var at = 1; at < word.Length; at++)
        {
            var name = $"-{word[at]}";
            var option = Find(name);
            if (option.TakesValue)
            {
                _given.Add((option, at + 1 < word.Length ? word[(at + 1)..] : NextWord(name)));
                return;
            }

            _given.Add((option, null));
        }
    }

    private OptionSpec Find(string name) =>
        Array.Find(_options, option => option.Names.Contains(name)) ?? throw Error($"No such option: {name}");

    private string NextWord(string name) =>
        _words.TryDequeue(out var value) ? value : throw Error($"Option '{name}' requires an argument.");

    private void Check(OptionSpec option, string? value)
    {
        var fault = option.Kind switch
        {
            OptionKind.Integer when !IsInteger(value) => $"'{value}' is not a valid integer.",
            OptionKind.Number when !IsFiniteNumber(value) => $"'{value}' is not a valid float.",
            OptionKind.Choice when !option.Choices.Contains(value) => NotOneOf(value, option.Choices),
            _ => null,
        };
        if (fault is not null)
        {
            throw Error($"Invalid value for {string.Join(" / ", option.Names.Select(name => $"'{name}'"))}: {fault}");
        }
    }

    private static bool IsInteger(string? text) =>
        long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out _);

    private static bool IsFiniteNumber(string? text) =>
        double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
        && double.IsFinite(number);

    /// <summary>Distributes the positional values over the command's arguments.</summary>
    private Dictionary<ArgumentSpec, string[]> Deal()
    {
        var dealt = new Dictionary<ArgumentSpec, string[]>();
        var next = 0;
        var specs = _command!.Arguments; // only commands take arguments
        var behind = specs.Reverse().TakeWhile(argument => argument.Count == ArgumentCount.One).Count();
        foreach (var argument in specs)
        {
            var taken =
                argument.Count == ArgumentCount.Any
                    ? _arguments[next..Math.Max(next, _arguments.Count - behind)]
                    : [.. _arguments.Skip(next).Take(1)];
            if (taken.Count == 0 && argument.Count == ArgumentCount.One)
            {
                throw Error($"Missing argument '{argument.Name}'.");
            }

            if (taken.Find(word => argument.Choices.Length > 0 && !argument.Choices.Contains(word)) is { } wrong)
            {
                throw Error($"Invalid value for '{argument.Name}': {NotOneOf(wrong, argument.Choices)}");
            }

            dealt[argument] = [.. taken];
            next += taken.Count;
        }

        if (next < _arguments.Count)
        {
            var extra = _arguments[next..];
            throw Error($"Got unexpected extra argument{(extra.Count == 1 ? "" : "s")} ({string.Join(' ', extra)})");
        }

        return dealt;
    }

    private static string NotOneOf(string? value, string[] choices) =>
        $"'{value}' is not one of {string.Join(", ", choices.Select(choice => $"'{choice}'"))}.";

    private UsageException Error(string message) => new(_command, message);
}
