using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace HaAgent.Build.Testing;

/// <summary>Reads a report in the xUnit.net v2 XML format (https://xunit.net/docs/format-xml-v2).</summary>
internal static partial class XunitReport
{
    /// <summary>Parses a report.</summary>
    /// <returns>
    /// One outcome for each test that ran or was skipped, and a failure for each error outside of a test, such as an
    /// exception in the cleanup of a fixture. Explicit tests that were not selected are omitted.
    /// </returns>
    /// <exception cref="System.Xml.XmlException">The report is incomplete.</exception>
    public static IReadOnlyList<TestOutcome> Parse(string xml)
    {
        var report = XDocument.Parse(xml);
        var tests = report.Descendants("test").Where(test => (string?)test.Attribute("result") != "NotRun");
        return [.. tests.Select(ParseTest), .. report.Descendants("error").Select(ParseError)];
    }

    private static TestOutcome ParseTest(XElement test)
    {
        var name = Unescape((string?)test.Attribute("name"));
        var duration = TimeSpan.FromSeconds((double?)test.Attribute("time") ?? 0);
        return (string?)test.Attribute("result") switch
        {
            "Pass" => new(name, TestVerdict.Passed, duration),
            "Skip" => new(name, TestVerdict.Skipped, duration, Unescape((string?)test.Element("reason"))),
            _ => new(name, TestVerdict.Failed, duration, Describe(test)),
        };
    }

    private static TestOutcome ParseError(XElement error) =>
        TestOutcome.Failure($"{error.Attribute("name")?.Value} ({error.Attribute("type")?.Value})", Describe(error));

    private static string Describe(XElement parent)
    {
        var failure = parent.Element("failure");
        var message = Unescape((string?)failure?.Element("message"));
        var stackTrace = Unescape((string?)failure?.Element("stack-trace"));
        var ownFrames = stackTrace.Split('\n').Where(frame => frame.Contains(".cs:line ", StringComparison.Ordinal));
        return string.Join('\n', [.. message.Split('\n').Take(30), .. ownFrames.Take(6)]);
    }

    private static string Unescape(string? text) =>
        EscapeSequence().Replace(text ?? "", match => Regex.Unescape(match.Value));

    /// <summary>Matches the C escapes that the report uses in addition to those of XML.</summary>
    [GeneratedRegex("""\\[\\"nrt]""")]
    private static partial Regex EscapeSequence();
}
