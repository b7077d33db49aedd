using HaAgent.Core.State.Requests;
using HaAgent.Core.State.Server;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Requests;

/// <summary>What an admitted request does on this node.</summary>
internal closed record RequestPlan
{
    /// <summary>Changes the state of the node.</summary>
    /// <param name="Response">Null if the response follows when a procedure has ended.</param>
    public sealed record Apply(NodeEvent Event, (RequestOutcome Outcome, string Text)? Response) : RequestPlan;

    /// <summary>Starts a job, and responds with its result.</summary>
    public sealed record Run(JobSpec Job, Func<JobResult, (RequestOutcome Outcome, string Text)> Respond) : RequestPlan;
}
