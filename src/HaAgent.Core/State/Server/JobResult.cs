using System.Collections.Immutable;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Core.State.Server;

/// <summary>How a job ended.</summary>
public closed record JobResult
{
    /// <summary>Returns the result of a job that ends with the given step.</summary>
    internal static JobResult From(StepResult step) => step.Succeeded ? new Done() : new Failed(step.Detail);

    public sealed record Done : JobResult;

    public sealed record Failed(string Detail) : JobResult
    {
        /// <summary>Whether a promotion was not issued because the running server did not reload in time.</summary>
        public bool IsReloadOverdue { get; init; }

        /// <summary>Whether the check of a standby cluster's promotion has found a primary in the source.</summary>
        public bool IsSourceWritable { get; init; }
    }

    public sealed record Canceled : JobResult;

    /// <summary>A check has failed, so the job has left the server running in its current role.</summary>
    public sealed record Aborted(string Detail) : JobResult
    {
        /// <summary>The candidates without which the switchover can continue; empty if it has failed.</summary>
        public ImmutableArray<NodeName> PassedOver { get; init; } = [];
    }

    /// <summary>The start attempt has ended. <see cref="Outcome"/> shows whether it succeeded.</summary>
    public sealed record Started(StartOutcome Outcome, string Detail) : JobResult;

    /// <summary>The server has written its shutdown checkpoint and can write no more WAL.</summary>
    public sealed record ShutDown(ControlFacts Facts, ImmutableArray<NodeName> StreamingStandbys) : JobResult;

    public sealed record DivergenceChecked(DivergenceFacts Facts) : JobResult;

    /// <summary>The rewind attempt has ended. <see cref="Outcome"/> shows whether it succeeded.</summary>
    public sealed record Rewound(RewindOutcome Outcome, string Detail) : JobResult;
}
