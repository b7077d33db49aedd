using HaAgent.Core.Node;

namespace HaAgent.Core.Loop;

/// <summary>Collects metrics about decisions, cycles and leader changes. No decision depends on them.</summary>
internal sealed class LoopMeter
{
    private readonly HandOverMeter _handOver = new();

    public LoopFigures Figures { get; private set; } = LoopFigures.None;

    public void Decided(NodeView v, Decision decision)
    {
        _handOver.Look(v, decision);
        var reason = decision.Reason.Id;
        Figures = Figures with
        {
            Decisions = Figures.Decisions.SetItem(reason, Figures.Decisions.GetValueOrDefault(reason) + 1),
            LastHandOver = _handOver.Last,
        };
    }

    /// <summary>Records the end of a cycle.</summary>
    /// <param name="took">How long the loop was awake.</param>
    public void CycleEnded(TimeSpan took) => Figures = Figures with { Cycles = Figures.Cycles.With(took) };
}
