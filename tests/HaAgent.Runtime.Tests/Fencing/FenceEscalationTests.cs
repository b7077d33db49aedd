using HaAgent.Core.State.Lease;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Runtime.Fencing;
using HaAgent.Runtime.Ports;
using HaAgent.Runtime.Threading;
using HaAgent.Shared.Nodes;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Runtime.Tests.Fencing;

/// <summary>
/// Tests fence escalation, which stops a primary with a fast shutdown, then an immediate shutdown, then SIGKILL. The
/// end-to-end tests cover the effect on real servers.
/// </summary>
public class FenceEscalationTests
{
    [Fact]
    public void DisarmsGuardAfterServerExits_WhenDeadlineHasPassed()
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

        Assert.Equal([true], guard.DisarmArguments);
    }

    private sealed class DisarmRecordingGuard : ILeaseGuard
    {
        public List<bool> DisarmArguments { get; } = [];

        public event Action? Changed
        {
            add { }
            remove { }
        }

        public Instant? InheritedDeadline => null;

        public GuardReading Latest => GuardReading.Watching;

        public bool TryArm(Instant deadline, Instant leaseEnd, LeaseId leaseId) => true;

        public bool TryDisarm(bool requireNoServerProcesses)
        {
            DisarmArguments.Add(requireNoServerProcesses);
            return true;
        }

        public void Reset() { }
    }
}
