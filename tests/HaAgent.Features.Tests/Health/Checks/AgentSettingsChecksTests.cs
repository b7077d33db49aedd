using HaAgent.Features.Health.Checks;
using HaAgent.Features.Health.Scheduling;
using HaAgent.Shared.Agents;

namespace HaAgent.Features.Tests.Health.Checks;

[Quick]
public class AgentSettingsChecksTests
{
    [Theory]
    [InlineData(false, false, "rewind_unusable")]
    [InlineData(true, false, null)]
    [InlineData(false, true, null)]
    public void ReportsThatAFormerPrimaryWouldNotRejoin(bool rewinds, bool reinitializes, string? expected)
    {
        var status = NodeStatusBuilder
            .Primary(TimeProvider.System)
            .WithSettings(s =>
                s with
                {
                    UsePgRewind = rewinds,
                    RemoveDataDirectoryOnDivergedTimelines = reinitializes,
                }
            );

        Assert.Equal(expected, HostChecks.CheckRewind(new CheckContext(status, Options: null!)).SingleOrDefault()?.Id);
    }

    [Fact]
    public void KeepsTheErrorOfARejectedReloadConfidential()
    {
        var finding = Assert.Single(HostChecks.CheckReload("password: secret"));

        Assert.Equal("reload_rejected", finding.Id);
        Assert.DoesNotContain("secret", $"{finding.WithDetail(null)}", StringComparison.Ordinal);
        Assert.Empty(HostChecks.CheckReload(error: null));
    }
}
