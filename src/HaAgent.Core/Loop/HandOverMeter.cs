using System.Collections.Immutable;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Core.Loop;

/// <summary>
/// Measures the phases of a leader change, on the old or the new leader, from the views and decisions.
/// </summary>
internal sealed class HandOverMeter
{
    private ImmutableArray<PhaseOfHandOver> _phases = [];
    private HandOverPhase? _current;
    private Instant _since;

    /// <summary>The phases of the last completed leader change; empty if there was none.</summary>
    public ImmutableArray<PhaseOfHandOver> Last { get; private set; } = [];

    public void Look(NodeView v, Decision decision)
    {
        if (_current is { } phase)
        {
            Follow(v, phase);
        }

        switch (decision)
        {
            case Decision.StartJob { Job: JobSpec.StopForHandOver }:
                Begin(HandOverPhase.Stop, v.At);
                break;
            case Decision.ReleaseLease when _current is HandOverPhase.Confirm:
                Next(HandOverPhase.Release, v.At);
                break;
            case Decision.RaceForLease when _current is not HandOverPhase.Acquire:
                Begin(HandOverPhase.Elect, v.State.Store.Loss?.At ?? v.At);
                Next(HandOverPhase.Acquire, v.At);
                break;
            case Decision.StartJob { Job: JobSpec.Promote } when _current is HandOverPhase.Acquire:
                Next(HandOverPhase.Promote, v.At);
                break;
        }
    }

    private void Follow(NodeView v, HandOverPhase phase)
    {
        switch (phase)
        {
            case HandOverPhase.Stop when v.State.Operation?.DownSince is { } downAt:
                Next(HandOverPhase.Confirm, downAt);
                break;
            case HandOverPhase.Stop when v.Job is not { Spec: JobSpec.StopForHandOver }:
            case HandOverPhase.Confirm when v.State.Operation?.DownSince is null:
            case HandOverPhase.Acquire when v.LeaderIsAnother():
            case HandOverPhase.Promote when !v.Running():
                _current = null; // the leader change was aborted
                break;
            case HandOverPhase.Release when v.State.Leadership.Pending == StoreRequest.None:
            case HandOverPhase.Promote when v.Sql() is { InRecovery: false }:
                Last = _phases.Add(new PhaseOfHandOver(phase, v.At - _since));
                _current = null;
                break;
        }
    }

    private void Begin(HandOverPhase phase, Instant at) => (_phases, _current, _since) = ([], phase, at);

    private void Next(HandOverPhase phase, Instant at)
    {
        _phases = _phases.Add(new PhaseOfHandOver(_current!.Value, at - _since));
        (_current, _since) = (phase, at);
    }
}
