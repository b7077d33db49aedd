using HaAgent.Core.Tests.Fakes;
using HaAgent.Model.Cluster;
using HaAgent.Runtime.Loop;

namespace HaAgent.Core.Tests.Loop;

public sealed class LeaderChangeReporterTests : IDisposable
{
    private readonly LogLineRecorder _log = new();

    public void Dispose() => _log.Dispose();

    [Fact]
    public void WarnsOnceWhoseLeaseExpired_ThenAboutFailover()
    {
        Report(LockEndCause.Expired, successor: "b");
        Assert.Equal(
            [
                "Warning 2014: The lease of the leader a has expired or was revoked",
                "Warning 2017: Failover: this node takes over from a, which lost the leader lock without a handover",
            ],
            _log.Lines
        );
    }

    [Theory]
    [InlineData("b")]
    [InlineData("c")]
    public void DoesNotWarn_WhenLockIsReleased(string successor)
    {
        Report(LockEndCause.Released, successor);
        Assert.Equal(
            [
                "Information 2015: The leader a has released the leader lock",
                $"Information 2018: The leader has changed from a to {successor}",
            ],
            _log.Lines
        );
    }

    [Fact]
    public void ReportsNoFailover_WhenSameLeaderReturns()
    {
        Report(LockEndCause.Expired, successor: "a");
        Assert.StartsWith("Warning 2014", Assert.Single(_log.Lines), StringComparison.Ordinal);
    }

    private void Report(LockEndCause cause, string successor)
    {
        var reporter = new LeaderChangeReporter(_log);
        reporter.Report(Given.Replica().WithLeader("a"));
        reporter.Report(Given.Replica().WithLeaderLost(cause));
        reporter.Report(Given.Replica().WithLeaderLost(cause));
        reporter.Report(Given.Replica().WithLeader(successor));
        reporter.Report(Given.Replica().WithLeader(successor));
    }
}
