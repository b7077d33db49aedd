using HaAgent.Diagnostics.Explanations;
using HaAgent.Features.Web.Actions;
using HaAgent.Features.Web.Monitoring;

namespace HaAgent.Features.Tests.Web.Actions;

[Quick]
public class ActionDryRunsTests
{
    [Theory]
    [InlineData("leader", true, 2)]
    [InlineData("leader", false, 0)]
    [InlineData("standby_leader", true, 0)]
    [InlineData("replica", true, 0)]
    public void ListsPauseAndResume_OnlyForRestartOfPrimaryWithPoolers(string role, bool pausesPoolers, int count)
    {
        var routing = new ClientRouting(pausesPoolers, PushesToHaProxy: false, HasFloatingIp: false);
        var report = MemberReport.Parse(new("a"), """{"state": "running"}""") with
        {
            Knowledge = new(
                [],
                false,
                false,
                new Dictionary<string, long>(),
                new Dictionary<string, string>(),
                routing,
                []
            ),
        };

        var steps = ActionDryRuns.ListRestartSteps(new MemberSnapshot { Name = "a", Role = role }, report);

        Assert.Equal(count, steps.Count(step => step.Contains("PgBouncer", StringComparison.Ordinal)));
    }
}
