using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Tests.Fakes;
using HaAgent.Core.Threading;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Core.Tests.Leadership;

/// <summary>
/// Tests fence escalation, which stops a primary with a fast shutdown, then an immediate shutdown, then SIGKILL. The
/// end-to-end tests cover the effect on real servers.
/// </summary>
public class FenceEscalationTests
{
    [Fact]
    public void DisarmsGuardAfterExit_WhenDeadlineHasPassed()
    {
        var guard = new DisarmRecordingGuard();
        using var eventLoop = new LoopContext();

        eventLoop.Run(() =>
            new FenceEscalation(
                new FakeRunningPrimary(TimeProvider.System),
                guard,
                TimeProvider.System,
                NullLogger.Instance
            ).RunAsync(deadline: Instant.Now(TimeProvider.System), CancellationToken.None)
        );

        Assert.Equal([true], guard.DisarmedOnlyIfNothingRuns);
    }

    private sealed class DisarmRecordingGuard : ILeaseGuard
    {
        public List<bool> DisarmedOnlyIfNothingRuns { get; } = [];

        public event Action? Changed
        {
            add { }
            remove { }
        }

        public Instant? InheritedDeadline => null;

        public GuardReading Latest => GuardReading.Watching;

        public bool TryArm(Instant deadline, Instant leaseEnd, long leaseId) => true;

        public bool TryDisarm(bool onlyIfNothingRuns)
        {
            DisarmedOnlyIfNothingRuns.Add(onlyIfNothingRuns);
            return true;
        }

        public void Reset() { }
    }
}
