using System.Collections.Concurrent;
using HaAgent.Core.Node;
using HaAgent.Model.Values;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Running;

namespace HaAgent.Simulation.Tests.Running;

/// <summary>Applies the events of each agent in a history to a new state, and compares it with the agent's.</summary>
/// <param name="historyCount">The last seed to replay. The first is 1.</param>
internal sealed class NodeEventReplay(int historyCount)
{
    public int HistoryCount => historyCount;

    /// <summary>One entry for each replayed agent: the difference between the states, or null.</summary>
    public ConcurrentQueue<Exception?> Results { get; } = new();

    /// <summary>Starts to record a history, and returns the action that replays it.</summary>
    public Action? Observe(SimHistoryRun history)
    {
        if (history.World.Seed > (ulong)historyCount)
        {
            return null;
        }

        var recordings = new Dictionary<SimAgent, (List<NodeEvent> Events, NodeState Last)>();
        history.Cluster.EventApplied += (agent, nodeEvent, newState) =>
        {
            var events = recordings.TryGetValue(agent, out var recording) ? recording.Events : [];
            events.Add(nodeEvent);
            recordings[agent] = (events, newState);
        };
        return () =>
        {
            foreach (var (events, last) in recordings.Values)
            {
                Results.Enqueue(Record.Exception(() => Assert.Equivalent(last, Replay(events), strict: true)));
            }
        };
    }

    private static NodeState Replay(List<NodeEvent> events) =>
        events.Aggregate(new NodeState(), (state, nodeEvent) => state.Apply(nodeEvent));
}
