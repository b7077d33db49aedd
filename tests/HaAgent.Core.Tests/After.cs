using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Tests;

/// <summary>Shortcuts that apply one event and return the resulting <see cref="NodeState"/>.</summary>
internal static class After
{
    public static NodeState Readings(NodeView seen) => seen.State.After(new Observed(seen));

    public static NodeState Adoption(NodeView seen, Instant? deadline) => seen.State.After(new Adopted(seen, deadline));

    public static NodeState Waking(NodeState state, Instant at) =>
        state.After(new Woken(at, IsEndAsked: false, IsNameTaken: false));

    public static NodeState Job(NodeState state, HaSettings settings, JobSpec job, JobResult result, Instant at) =>
        state.After(new JobEnded(job, result, settings, at));

    public static NodeState Job(NodeState state, JobSpec job, JobResult result) =>
        Job(state, HaSettings.Default, job, result, Given.Now);

    public static NodeState Lease(
        NodeState state,
        HaSettings settings,
        StoreRequest request,
        LeaseAnswer answer,
        Instant at
    ) => state.After(new LeaseAnswered(request, answer, settings.Timing, at));

    public static NodeState Answer(NodeState state, PeerReading reading) => state.After(new PeerAnswered(reading));

    public static NodeState Restart(NodeView seen, long requestId, TimeSpan? timeout) =>
        seen.State.After(new OperationBegan(Operations.Restart.Of(seen, requestId, timeout)));

    /// <summary>Returns the request id and the outcome of the last finished restart.</summary>
    public static (long RequestId, RestartOutcome? Outcome) LastRestart(this NodeState state) =>
        state.EndedOperation is Restart restart ? (restart.RequestId, restart.Outcome) : default;
}
