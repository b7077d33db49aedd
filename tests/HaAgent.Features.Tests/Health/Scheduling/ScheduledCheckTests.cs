using HaAgent.Features.Health.Scheduling;
using HaAgent.Model.Findings;
using HaAgent.Shared.Agents;
using Microsoft.Extensions.Time.Testing;

namespace HaAgent.Features.Tests.Health.Scheduling;

[Quick]
public class ScheduledCheckTests
{
    private readonly FakeTimeProvider _clock = FakeClocks.AtBoot();
    private int _runs;

    private CheckContext Context => new(NodeStatusBuilder.Primary(_clock), Options: null!);

    [Theory]
    [InlineData(false, false, 1)]
    [InlineData(true, false, 3)] // One run confirms the fault.
    [InlineData(false, true, 12)]
    public async Task LimitsLogins_HoweverOftenClientsAskInAMinute(bool hasFault, bool keepsChanging, int expectedRuns)
    {
        var check = Create(() => hasFault ? [FindingCatalog.NotStreaming.Warning("", null, "", "")] : []);

        for (var second = 0; second < 60; second++)
        {
            await check.RunIfDueAsync(Context, keepsChanging ? $"{second}" : "");
            _clock.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Equal(expectedRuns, _runs);
    }

    [Fact]
    public async Task LeavesItsQuestionOpen_BeforeTheFirstRunAndWhenTheCheckThrows()
    {
        var check = Create(() => throw new InvalidOperationException("bug"));
        Assert.Equal(Severity.Unknown, Assert.Single(check.GetFindings(Context)).Severity);

        await check.RunAgainAsync(Context, "");

        var gap = Assert.Single(check.GetFindings(Context));
        Assert.Equal((Question.Restore, Severity.Unknown, "bug"), (gap.Question, gap.Severity, gap.Detail));
    }

    [Fact]
    public async Task KeepsItsFindings_UntilARunSucceeds()
    {
        Finding[]? found = [FindingCatalog.RepositoryFull.Warning("it is full", "1 MB is free", "", command: null)];
        var check = Create(() => found ?? throw new TimeoutException());
        await check.RunAgainAsync(Context, "");

        found = null;
        await check.RunAgainAsync(Context, "");
        await check.RunAgainAsync(Context, "");

        Assert.Equal(["not_checked", "repository_full"], check.GetFindings(Context).Select(finding => finding.Id));
        Assert.Equal("1 MB is free; could not be checked again", check.GetFindings(Context).Last().Evidence);

        found = [];
        await check.RunAgainAsync(Context, "");
        Assert.Empty(check.GetFindings(Context));
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 5)]
    public async Task LogsInMoreOften_WhileAPersonWatches(bool isRead, int expectedRuns)
    {
        var check = Create(() => [], CheckSchedule.Login);

        for (var second = 0; second < 50; second++)
        {
            await check.RunIfDueAsync(Context, "", isRead);
            _clock.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Equal(expectedRuns, _runs);
    }

    [Theory]
    [InlineData("throws")]
    [InlineData("hangs")]
    [InlineData("is not run")]
    public async Task DropsItsObservation_WhenTheCheck(string fault)
    {
        var seen = new MemberReadings { RestoreTest = new Observation("it worked", 1, MaxAgeSeconds: 86400) };
        var result = Task.FromResult(new CheckResult([], seen));
        var check = new ScheduledCheck(
            new("the backups", Question.Restore, CheckSchedule.Rare, _ => result) { MayBlock = false },
            _clock
        );
        await check.RunAgainAsync(Context, "");
        _clock.Advance(TimeSpan.FromSeconds(4));
        Assert.Equal(5, Assert.IsType<Observation>(check.GetReadings(Context).RestoreTest).AgeSeconds);

        result =
            fault == "throws"
                ? Task.FromException<CheckResult>(new IOException())
                : new TaskCompletionSource<CheckResult>().Task;
        var run = fault == "is not run" ? Task.CompletedTask : check.RunAgainAsync(Context, "");
        _clock.Advance(fault == "is not run" ? 2 * CheckSchedule.Rare.AtRest : TimeSpan.FromSeconds(8));
        await run;

        Assert.Null(check.GetReadings(Context).RestoreTest);
    }

    private ScheduledCheck Create(Func<IEnumerable<Finding>> find, CheckSchedule? schedule = null) =>
        new(new NodeCheck("the archive", Question.Restore, schedule ?? CheckSchedule.Rare, _ =>
            {
                _runs++;
                return Task.FromResult(find());
            }), _clock);
}
