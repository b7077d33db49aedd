using System.Globalization;
using System.Text;
using HaAgent.Ctl.Errors;

namespace HaAgent.Ctl.Interaction;

/// <summary>
/// Reads one kind of input up to its maximum length. A pipe or a device has no size that could be checked in advance.
/// Each method throws <see cref="CtlException"/> as soon as the limit is exceeded.
/// </summary>
/// <param name="Advice">A sentence that says what to do instead.</param>
internal sealed record InputLimit(int MaxCharacters, string Advice)
{
    /// <summary>It exceeds the limit of the stored document, to allow for comments and indentation.</summary>
    public static readonly InputLimit Configuration = new(2 << 20, "Check that it is the intended YAML.");

    public static readonly InputLimit Sql = new(16 << 20, "Run a longer script with psql.");
    public static readonly InputLimit NodeRecord = new(16 << 20, "The node record is damaged.");
    public static readonly InputLimit Answer = new(64 << 10, "Check what is redirected to the command.");

    /// <exception cref="IOException">The file cannot be read.</exception>
    public string ReadFile(string path)
    {
        using var reader = new StreamReader(path);
        return ReadToEnd(reader, path);
    }

    /// <param name="source">The name of the input, for the error message.</param>
    public string ReadToEnd(TextReader reader, string source)
    {
        var text = new StringBuilder();
        var buffer = new char[16 << 10];
        for (var count = reader.Read(buffer); count > 0; count = reader.Read(buffer))
        {
            RequireWithin(text.Append(buffer, 0, count), source);
        }

        return text.ToString();
    }

    /// <summary>Reads a line from stdin, and nothing beyond it. Returns null at the end of the input.</summary>
    public string? ReadLine(TextReader stdin)
    {
        var line = new StringBuilder();
        int next;
        while ((next = stdin.Read()) is not (-1 or '\n'))
        {
            RequireWithin(line.Append((char)next), "The line on stdin");
        }

        return next == -1 && line.Length == 0 ? null : line.ToString().TrimEnd('\r');
    }

    private void RequireWithin(StringBuilder text, string source)
    {
        if (text.Length > MaxCharacters)
        {
            var limit = MaxCharacters.ToString("N0", CultureInfo.InvariantCulture);
            throw new CtlException($"{source} is longer than the limit of {limit} characters. {Advice}");
        }
    }
}
