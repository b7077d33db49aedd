using System.Globalization;
using System.Text.RegularExpressions;
using HaAgent.Architecture.Tests.Sources;
using HaAgent.Testing.Cluster;

namespace HaAgent.Architecture.Tests.Code;

/// <summary>Operators alert on event ids, so each log message needs an id of its own.</summary>
public partial class LogEventTests
{
    private static readonly IReadOnlyList<SourceFile> Files = [.. SourceFile.All.Where(file => file.IsProduct)];
    private static readonly IReadOnlyList<(string File, int Id, string Method)> Events =
    [
        .. Files.SelectMany(FindEvents),
    ];

    [Fact]
    public void EventsAreFound() => Assert.NotEmpty(Events);

    [Fact]
    public void EveryEventHasAnId() => Assert.Equal(Files.Sum(file => Attribute().Count(file.Text)), Events.Count);

    [Fact]
    public void IdsAreUnique()
    {
        var shared = Events
            .GroupBy(e => e.Id)
            .Where(g => g.Count() > 1)
            .Select(g => $"{g.Key}: {string.Join(", ", g.Select(e => e.File))}");
        Assert.Empty(shared);
    }

    [Fact]
    public void IdsHaveFourDigits() => Assert.All(Events, e => Assert.InRange(e.Id, 1000, 9999));

    /// <summary>With a wrong or obsolete ID, an assertion that a message is never logged could not fail.</summary>
    [Fact]
    public void IdsOfClusterTestsAreNamedAfterTheirMessages()
    {
        foreach (var id in Enum.GetValues<LogId>())
        {
            var declaration = Assert.Single(Events, e => e.Id == (int)id);
            Assert.EndsWith(declaration.Method, id.ToString(), StringComparison.Ordinal);
        }
    }

    private static IEnumerable<(string File, int Id, string Method)> FindEvents(SourceFile file) =>
        Declaration()
            .Matches(file.Text)
            .Select(match =>
                (
                    file.Path,
                    int.Parse(match.Groups["id"].Value, CultureInfo.InvariantCulture),
                    match.Groups["method"].Value
                )
            );

    [GeneratedRegex(@"\[LoggerMessage\(")]
    private static partial Regex Attribute();

    [GeneratedRegex(
        @"\[LoggerMessage\(\s*(?:EventId\s*=\s*)?(?<id>\d+)\s*,(?s:.*?)partial void (?:Log(?=[A-Z]))?(?<method>\w+)"
    )]
    private static partial Regex Declaration();
}
