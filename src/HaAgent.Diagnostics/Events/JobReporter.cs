using HaAgent.Core.Node;
using HaAgent.Core.State.Server;
using HaAgent.Model.Events;
using HaAgent.Model.Formats;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Events;

/// <summary>Records the results of the jobs that create, repair or discard the data directory.</summary>
internal sealed class JobReporter(LocalEventWriter writer)
{
    private EventInitiator _jobRule = EventInitiator.Agent;
    private RequestOrigin _reinitOrigin = RequestOrigin.Unknown;
    private bool _hasDiscardedData;

    /// <summary>Attributes the job that is about to begin to a rule.</summary>
    public void OnJobStarting(EventInitiator rule) => _jobRule = rule;

    /// <summary>Attributes the next requested creation of a replica to an operator.</summary>
    public void ExpectReinitialization(RequestOrigin origin) => _reinitOrigin = origin;

    public void Report(NodeView view, JobEnded ended)
    {
        var took = $"in {ended.Duration.TotalSeconds:0.0} s";
        switch (ended.Job, ended.Result)
        {
            case (JobSpec.Bootstrap, JobResult.Done):
                writer.Write(view, EventKinds.Bootstrap, $"a new cluster was bootstrapped {took}", _jobRule);
                break;
            case (JobSpec.Rewind rewind, JobResult.Rewound { Outcome: RewindOutcome.Done }):
                var message = $"the timeline had diverged from {rewind.Leader.Name}, and pg_rewind repaired it {took}";
                writer.Write(view, EventKinds.Rewind, message, _jobRule);
                break;
            case (JobSpec.Rewind rewind, not JobResult.Rewound { Outcome: RewindOutcome.NotNeeded }):
                var failure = $"pg_rewind from {rewind.Leader.Name} failed: {FailureCause.Classify(view.LastJobError)}";
                writer.WriteFailure(view, EventKinds.Rewind, failure, _jobRule);
                break;
            case (
                JobSpec.Discard { Reason: DiscardReason.DivergedTimelines or DiscardReason.RewindFailed } discard,
                JobResult.Done
            ):
                _hasDiscardedData = true;
                var cause =
                    discard.Reason == DiscardReason.RewindFailed ? "pg_rewind failed" : "its timeline had diverged";
                writer.Write(
                    view,
                    EventKinds.Reinit,
                    $"the data directory was removed, because {cause}",
                    _jobRule,
                    isWarning: true
                );
                break;
            case (JobSpec.Discard { Reason: DiscardReason.Requested }, not JobResult.Done):
                writer.WriteFailure(
                    view,
                    EventKinds.Reinit,
                    $"the reinitialization failed: {FailureCause.Classify(view.LastJobError)}",
                    EventInitiator.ForOperator(_reinitOrigin.Operator, _reinitOrigin.Address)
                );
                break;
            case (JobSpec.BaseBackup backup, JobResult.Started):
                ReportReplica(view, backup, took);
                break;
        }
    }

    private void ReportReplica(NodeView view, JobSpec.BaseBackup backup, string took)
    {
        var source = backup.Source is { } upstream ? $" from {upstream.Name}" : "";
        var message = $"the replica was created{source} {took}";
        if (backup.IsRequested)
        {
            writer.Write(view, EventKinds.Reinit, message, _reinitOrigin);
        }
        else
        {
            writer.Write(view, _hasDiscardedData ? EventKinds.Reinit : EventKinds.Bootstrap, message, _jobRule);
        }

        _hasDiscardedData = false;
    }
}
