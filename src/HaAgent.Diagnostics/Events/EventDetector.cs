using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.Rules.Sync;
using HaAgent.Core.State.Requests;
using HaAgent.Core.State.Server;
using HaAgent.Model.Events;
using HaAgent.Model.Findings;
using HaAgent.Model.Formats;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using Microsoft.Extensions.Logging;

namespace HaAgent.Diagnostics.Events;

/// <summary>Derives the entries of the event journal from the views and decisions of the HA loop.</summary>
/// <remarks>
/// The detector only observes, and no decision depends on it. It never quotes the output of a command, which may
/// contain a password.
/// </remarks>
internal sealed class EventDetector
{
    private readonly IEventSink _sink;
    private readonly LocalEventWriter _writer;
    private readonly ServerStopTracker _stops;
    private readonly SharedEventDetector _shared;
    private readonly ProblemReporter _problems;
    private readonly JobReporter _jobs;
    private readonly EarlyTakeoverReporter _earlyTakeover;
    private bool _hasStarted;
    private JobEnded? _endedJob;
    private RequestOrigin _scheduledRestartOrigin = RequestOrigin.Unknown;
    private List<string> _stalledSyncStandbys = [];

    /// <summary>Why the last handover was aborted or has failed; null if that is unknown.</summary>
    private string? _handoverAbortDetail;

    public EventDetector(IEventSink sink, string scope, ILogger logger)
    {
        _sink = sink;
        _writer = new LocalEventWriter(sink);
        _stops = new ServerStopTracker(sink, _writer);
        _shared = new SharedEventDetector(sink, scope, new LeaderChangeTracker(_stops, logger));
        _problems = new ProblemReporter(sink, _writer);
        _jobs = new JobReporter(_writer);
        _earlyTakeover = new EarlyTakeoverReporter(_writer, logger);
    }

    /// <summary>
    /// Keeps the result of a job for the next <see cref="Update"/>, which runs behind the fault barrier.
    /// </summary>
    public void OnJobEnded(JobEnded ended) => _endedJob = ended;

    /// <summary>Examines one iteration of the HA loop, before its decision is executed.</summary>
    /// <param name="findings">The findings that this member reports, each cause before its symptoms.</param>
    public void Update(NodeView view, RuleDecision result, IEnumerable<Finding> findings)
    {
        if (!_hasStarted)
        {
            _hasStarted = true;
            var state = view.IsRunning() ? "running" : "stopped";
            var message = $"the agent (version {ProductVersion.Current}) has started, and found PostgreSQL {state}";
            _writer.Write(view, EventKinds.Agent, message, EventInitiator.Agent);
        }

        if (_endedJob is { } ended)
        {
            _endedJob = null;
            if (ended.Job is JobSpec.StopForHandover)
            {
                _handoverAbortDetail = (ended.Result as JobResult.Aborted)?.Detail;
            }

            _jobs.Report(view, ended);
        }

        _problems.Update(view, findings.Where(finding => finding.IsFault));
        ReportStalledSyncStandbys(view);
        _stops.Update(view, result);
        _shared.Update(view, result);
        _earlyTakeover.Update(view, result);
        ReportDecision(view, result);
        if (SlotCopies.DescribeAcceptedLoss(view, result.Decision) is { } loss)
        {
            var rule = EventInitiator.ForRule(result.RuleId);
            _writer.WriteFailure(view, EventKinds.Problem, $"with this leader change, {loss}", rule);
        }
    }

    private void ReportDecision(NodeView view, RuleDecision result)
    {
        switch (result.Decision)
        {
            case Decision.StartJob start:
                _jobs.OnJobStarting(EventInitiator.ForRule(result.RuleId));
                _handoverAbortDetail = DescribeFailedHandover(view, start) ?? _handoverAbortDetail;
                break;
            case Decision.AdmitRequest admit:
                ReportRequest(view, view.Requests.First(request => request.Id == admit.RequestId).Request);
                break;
            case Decision.ResolveScheduledRestart { Restart: true }:
                _stops.ExpectRestart(_scheduledRestartOrigin);
                break;
            case Decision.ResolveScheduledRestart or Decision.ClearFailoverRequest:
                var detail =
                    result.Decision.Reason.Id == ReasonId.RequestAlreadyAttempted ? _handoverAbortDetail : null;
                var suffix = detail is null ? "" : $": {detail}";
                var message = $"a request was dropped: {view.Describe(result.Decision.Reason)}{suffix}";
                _writer.WriteFailure(view, EventKinds.Request, message, EventInitiator.ForRule(result.RuleId));
                break;
            case Decision.Exit exit when exit.Code != 0 || !exit.StopFirst:
                var farewell = $"the agent is exiting: {view.Describe(exit.Reason)}";

                // Only a signal, as from systemd, begins a shutdown.
                var isSignaled = exit.Reason.Id is ReasonId.ShutdownComplete or ReasonId.ShutdownInPause;
                var initiator = isSignaled ? EventInitiator.External : EventInitiator.ForRule(result.RuleId);
                _writer.Write(view, EventKinds.Agent, farewell, initiator, exit.Code != 0);
                break;
        }
    }

    private static string? DescribeFailedHandover(NodeView view, Decision start) =>
        (start.Reason.Id, start.Reason.Facts) switch
        {
            (ReasonId.HandoverTimedOut, { Node.IsNone: false } facts) =>
                $"{facts.Node} did not confirm the WAL up to {facts.OtherLsn} in time",
            (ReasonId.HandoverTimedOut or ReasonId.HandoverStopFailed or ReasonId.HandoverCanceledByPause, _) =>
                view.Describe(start.Reason),
            _ => null,
        };

    /// <summary>Records one event when a synchronous standby stops confirming WAL.</summary>
    /// <remarks>The leader replaces that standby too quickly for <see cref="ProblemReporter"/> to record it.</remarks>
    private void ReportStalledSyncStandbys(NodeView view)
    {
        var stalled = StalledStandbys.GetNames(view).ToList();
        foreach (var name in stalled.Except(_stalledSyncStandbys))
        {
            var message = $"the synchronous standby {name} has stopped confirming WAL, which can block commits";
            _writer.Write(view, EventKinds.Problem, message, EventInitiator.Agent, isWarning: true);
        }

        _stalledSyncStandbys = stalled;
    }

    private void ReportRequest(NodeView view, OperatorRequest request)
    {
        if (request is OperatorRequest.Switchover or OperatorRequest.Failover)
        {
            _sink.NoteRequest(RequestSubjects.ForLeaderChange(view.LeaderName()), request.Origin);
        }

        switch (request)
        {
            case OperatorRequest.Restart:
                _stops.ExpectRestart(request.Origin);
                break;
            case OperatorRequest.Reinitialize:
                _jobs.ExpectReinitialization(request.Origin);
                Write(EventKinds.Reinit, "the reinitialization has started at an operator's request");
                break;
            case OperatorRequest.Switchover { At: { } at }:
                Write(EventKinds.Request, $"a switchover was scheduled for {IsoTime.Format(at)}");
                break;
            case OperatorRequest.ScheduleRestart schedule:
                _scheduledRestartOrigin = request.Origin;
                Write(EventKinds.Request, $"a restart was scheduled for {IsoTime.Format(schedule.Plan.At)}");
                break;
            case OperatorRequest.CancelRestart:
                Write(EventKinds.Request, "the scheduled restart was canceled");
                break;
            case OperatorRequest.Reload:
                Write(EventKinds.Request, "a reload of the local configuration was requested");
                break;
        }

        void Write(string kind, string message) => _writer.Write(view, kind, message, request.Origin);
    }
}
