using HaAgent.Features.Health.Checks;
using HaAgent.Model.Findings;

namespace HaAgent.Features.Tests.Health.Checks;

[Quick]
public class ClientAddressChecksTests
{
    [Theory]
    [InlineData("Connection refused", null, AnswerKind.AtRisk)]
    [InlineData("Connection refused", "Connection refused", AnswerKind.No)]
    [InlineData(ClientProbe.Closed, null, AnswerKind.No)]
    [InlineData(null, ClientProbe.Closed, AnswerKind.AtRisk)]
    [InlineData(null, null, AnswerKind.Yes)]
    public void TriesTheAddressesAsLibpqDoes(string? firstError, string? secondError, AnswerKind expected)
    {
        var (findings, reading) = ClientAddressChecks.Judge(
            [new("first", 5432), new("second", 5432)],
            [Report(firstError), Report(secondError)],
            "a connection",
            TimeSpan.FromSeconds(1)
        );

        Assert.Equal(expected, Assessment.Create(new(reading, reading, reading), findings, []).Answers[0].Answer);

        static Finding? Report(string? error) =>
            error is null ? null : FindingCatalog.ClientAddressDown.Critical("down", error, "", "");
    }
}
