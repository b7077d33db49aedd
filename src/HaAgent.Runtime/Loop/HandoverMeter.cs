using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Status;

namespace HaAgent.Runtime.Loop;

/// <summary>
/// Measures how long each phase of a leader change takes on this node, which may be the old or the new leader. The
/// meter infers the phases from the view and the decision of each iteration of the HA loop.
/// </summary>
internal sealed class HandoverMeter
{
    private ImmutableArray<HandoverPhaseTiming> _completedPhases = [];
    private HandoverPhase? _currentPhase;
    private Instant _phaseStartedAt;

    /// <summary>The phases of the last completed leader change; empty if there was none.</summary>
    public ImmutableArray<HandoverPhaseTiming> Last { get; private set; } = [];

    public void Update(NodeView view, Decision decision)
    {
        if (_currentPhase is { } phase)
        {
            UpdatePhase(view, phase);
        }

        switch (decision)
        {
            case Decision.StartJob { Job: JobSpec.StopForHandover }:
                StartFirstPhase(HandoverPhase.Stop, view.At);
                break;
            case Decision.ReleaseLock when _currentPhase is HandoverPhase.Confirm:
                StartNextPhase(HandoverPhase.Release, view.At);
                break;
            case Decision.AcquireLock when _currentPhase is not HandoverPhase.Acquire:
                StartFirstPhase(HandoverPhase.Elect, view.State.Dcs.Loss?.At ?? view.At);
                StartNextPhase(HandoverPhase.Acquire, view.At);
                break;
            case Decision.StartJob { Job: JobSpec.Promote } when _currentPhase is HandoverPhase.Acquire:
                StartNextPhase(HandoverPhase.Promote, view.At);
                break;
        }
    }

    private void UpdatePhase(NodeView view, HandoverPhase phase)
    {
        switch (phase)
        {
            case HandoverPhase.Stop when view.State.Operation?.ShutdownCompletedAt is { } downAt:
                StartNextPhase(HandoverPhase.Confirm, downAt);
                break;
            case HandoverPhase.Stop when view.Job is not { Spec: JobSpec.StopForHandover }:
            case HandoverPhase.Confirm when view.State.Operation?.ShutdownCompletedAt is null:
            case HandoverPhase.Acquire when view.HasOtherLeader():
            case HandoverPhase.Promote when !view.IsRunning():
                _currentPhase = null; // the leader change was aborted
                break;
            case HandoverPhase.Release when view.State.Leadership.PendingDcsRequest == DcsRequest.None:
            case HandoverPhase.Promote when view.Sql() is { InRecovery: false }:
                Last = _completedPhases.Add(new HandoverPhaseTiming(phase, view.At - _phaseStartedAt));
                _currentPhase = null;
                break;
        }
    }

    private void StartFirstPhase(HandoverPhase phase, Instant at) =>
        (_completedPhases, _currentPhase, _phaseStartedAt) = ([], phase, at);

    private void StartNextPhase(HandoverPhase phase, Instant at)
    {
        _completedPhases = _completedPhases.Add(new HandoverPhaseTiming(_currentPhase!.Value, at - _phaseStartedAt));
        (_currentPhase, _phaseStartedAt) = (phase, at);
    }
}
