using HaAgent.Core.Node;
using HaAgent.Core.Rules.Requests;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Shared.Nodes;

/// <summary>Shortcuts that apply one event and return the resulting <see cref="NodeState"/>.</summary>
internal static class StateAfter
{
    public static NodeState Readings(NodeView view) => view.State.Apply(new Observed(view));

    public static NodeState Adoption(NodeView view, Instant? deadline) =>
        view.State.Apply(new ServerAdopted(view, deadline));

    public static NodeState WakeUp(NodeState state, Instant at) =>
        state.Apply(new LoopWoken(at, IsShutdownRequested: false, IsNameTaken: false));

    public static NodeState Job(NodeState state, HaSettings settings, JobSpec job, JobResult result, Instant at) =>
        state.Apply(new JobEnded(job, result, settings, at));

    public static NodeState Job(NodeState state, JobSpec job, JobResult result) =>
        Job(state, HaSettings.Default, job, result, Given.Now);

    public static NodeState LeaseRequest(
        NodeState state,
        HaSettings settings,
        DcsRequest request,
        LeaseResult result,
        Instant at
    ) => state.Apply(new LeaseRequestCompleted(request, result, settings.Timing, at));

    public static NodeState PeerResponse(NodeState state, PeerReading reading) =>
        state.Apply(new PeerResponded(reading));

    public static NodeState RestartStarted(NodeView view, long requestId, TimeSpan? timeout) =>
        view.State.Apply(new ProcedureStarted(Restart.Create(view, requestId, timeout)));

    /// <summary>Returns the request ID and the outcome of the last finished restart.</summary>
    public static (long RequestId, RestartOutcome? Outcome) GetLastRestart(this NodeState state) =>
        state.LastProcedure is Restart restart ? (restart.RequestId, restart.Outcome) : default;
}
