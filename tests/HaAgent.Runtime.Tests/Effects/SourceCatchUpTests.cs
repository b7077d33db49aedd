using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Effects;
using HaAgent.Shared.Nodes;
using static HaAgent.Model.Values.RemoteServerState;

namespace HaAgent.Runtime.Tests.Effects;

/// <summary>
/// Tests the job that receives the remaining WAL from the source cluster before a standby leader is promoted. The local
/// server is at <see cref="Given.DefaultLsn"/> and receives no further WAL.
/// </summary>
public class SourceCatchUpTests
{
    private static readonly Upstream Source = new(new("10.9.9.9:5432"), "postgres://10.9.9.9:5432");

    [Theory]
    [InlineData(Standby)]
    [InlineData(Stopped)]
    [InlineData(Stopped, Stopped)]
    [InlineData]
    public void SucceedsAtOnce_WhenWalEndsWithShutdownCheckpoint(params RemoteServerState[] hosts) =>
        Assert.Equal((new JobResult.Done(), 0), Receive(() => CreateSurvey(endsWithShutdown: true, hosts)));

    [Theory]
    [InlineData("still accepts writes", 0, true, Primary)]
    [InlineData("still accepts writes", 0, true, Standby, Primary)]
    [InlineData("is a standby whose primary may have more commits", 0, false, Standby)]
    [InlineData("is unreachable, so a loss cannot be ruled out", 10, false, Stopped)]
    [InlineData("cannot be queried", 0, true, Unreachable)]
    [InlineData("cannot be queried", 0, true, Stopped, Unreachable)]
    [InlineData("cannot be queried", 10, true, Standby, Rejected)]
    [InlineData("cannot be queried", 0, true, Standby, Unreachable)]
    [InlineData("has no host to query", 0, false)]
    public void Fails_WhenLossCannotBeRuledOut(
        string reason,
        int expectedSeconds,
        bool endsWithShutdown,
        params RemoteServerState[] hosts
    )
    {
        var (result, seconds) = Receive(() => CreateSurvey(endsWithShutdown, hosts));

        Assert.Contains(reason, Assert.IsType<JobResult.Failed>(result).Detail, StringComparison.Ordinal);
        Assert.Equal(expectedSeconds, seconds);
    }

    [Fact]
    public void ReportsMissingBytes_WhenTransferStalls()
    {
        var ahead = new SourceHost(Source, Standby, new(Given.DefaultLsn.Value + 79));

        var (result, seconds) = Receive(() => new([ahead], Given.DefaultLsn, EndsWithShutdown: true));

        Assert.Contains("79 bytes ahead", Assert.IsType<JobResult.Failed>(result).Detail, StringComparison.Ordinal);
        Assert.Equal(10, seconds);
    }

    [Fact]
    public void Fails_WhenLocalPositionIsUnknown() =>
        Assert.IsType<JobResult.Failed>(
            Receive(() => CreateSurvey(endsWithShutdown: true, Stopped) with { Received = Lsn.Unknown }).Result
        );

    [Fact]
    public void Succeeds_WhenDemotedSourceFinishesStarting()
    {
        var surveys = 0;

        var (result, _) = Receive(() => CreateSurvey(endsWithShutdown: true, ++surveys < 3 ? Rejected : Standby));

        Assert.IsType<JobResult.Done>(result);
    }

    private static SourceSurvey CreateSurvey(bool endsWithShutdown, params RemoteServerState[] hosts) =>
        new(
            [.. hosts.Select(state => new SourceHost(Source, state, Given.DefaultLsn))],
            Given.DefaultLsn,
            endsWithShutdown
        );

    private static (JobResult Result, int Seconds) Receive(Func<SourceSurvey> survey)
    {
        using var time = new VirtualClock();
        var startedAt = time.Now;
        (JobResult, int)? outcome = null;
        time.Run(TimeSpan.FromMinutes(1), async () =>
        {
            var catchUp = new SourceCatchUp(new FakeRunningPrimary(time) { Survey = survey }, time);
            var result = await catchUp.ReceiveAsync(Source, CancellationToken.None);
            outcome = (result, (int)(time.Now - startedAt).TotalSeconds);
        });
        return outcome!.Value; // The job always ends within the simulated minute.
    }
}
