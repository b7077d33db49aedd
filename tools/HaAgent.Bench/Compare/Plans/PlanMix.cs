namespace HaAgent.Bench.Compare.Plans;

/// <summary>The kinds of plans. Each has its own sequence of seeds.</summary>
internal enum PlanMix
{
    /// <summary>One to three events, one after the other, weighted by how often they occur in production.</summary>
    Ordinary,

    /// <summary>Two to four events that overlap. All are equally likely, and any of them may last.</summary>
    Hard,

    /// <summary>Ordinary events with the early takeover turned on. The first one hits the primary's host.</summary>
    Takeover,

    /// <summary>Ordinary events in a cluster whose file leaves each agent to its own defaults.</summary>
    Defaults,
}
