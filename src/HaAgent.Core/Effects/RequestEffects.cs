using HaAgent.Core.Cluster;
using HaAgent.Core.Cluster.Records;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;

namespace HaAgent.Core.Effects;

/// <summary>
/// Executes or rejects operator requests as the rules decide, and responds when each request has finished.
/// </summary>
internal sealed class RequestEffects(
    IDcs dcs,
    ISettingsSource settings,
    Mailbox mailbox,
    FailsafeEffects failsafe,
    JobRunner jobs,
    LoopServices loop
)
{
    private static readonly TimeSpan Longest = TimeSpan.FromMinutes(5);

    /// <summary>
    /// The requests that were written to <c>/failover</c>, each with the leader at the time of its admission.
    /// </summary>
    private readonly Dictionary<Ticket, NodeName> _written = [];

    public void Admit(NodeView v, long id)
    {
        // A client that has withdrawn its request expects that nothing is done.
        if (Find(id) is { } ticket && ticket.Admit())
        {
            loop.Background.Run(ticket.FailOnExceptionAsync(loop.Faults, () => PerformAsync(v, ticket)));
        }
    }

    public void Refuse(Decision.Refuse refuse) => Find(refuse.RequestId)?.Refuse(refuse.Code, refuse.Text);

    /// <summary>Responds to the request that started the job, if any.</summary>
    public void OnJobEnded(JobSpec job, JobResult result)
    {
        if (job is JobSpec.CheckPromotion check)
        {
            var (code, text) = PromotionCheck.Answer(result);
            Find(check.RequestId)?.Finish(code, text);
        }
    }

    /// <summary>
    /// Responds to restarts, switchovers and failovers that have finished. Called with each new view.
    /// </summary>
    public void Follow(NodeView v)
    {
        FollowRestart(v);
        foreach (var (ticket, leader) in _written)
        {
            if (v.Cluster is { } cluster && Endings.OfHandOver(cluster, ticket.Request, leader) is var (code, text))
            {
                _written.Remove(ticket);
                ticket.Finish(code, text);
            }
            else if (v.At - ticket.AskedAt > Longest)
            {
                // The client has timed out by now, so free the request's place in the queue.
                _written.Remove(ticket);
                ticket.Finish(503, "status unknown: the request did not finish in time");
            }
        }
    }

    private async Task PerformAsync(NodeView v, Ticket ticket)
    {
        switch (ticket.Request)
        {
            case OperatorRequest.Reload:
                settings.ReloadLocal();
                ticket.Finish(202, "reload scheduled");
                break;
            case OperatorRequest.Switchover { At: { } at } later:
                var record = FailoverRecordWriter.Write(later.Leader, later.Candidate, at, later.AllowSlotLoss);
                await ScheduleAsync(v, ticket, record);
                break;
            case OperatorRequest.Switchover switchover:
                await WriteAsync(v, ticket, switchover.Leader, switchover.Candidate, switchover.AllowSlotLoss);
                break;
            case OperatorRequest.Restart restart:
                loop.Node.Apply(new OperationBegan(Restart.Of(v, ticket.Id, restart.Timeout)));
                break;
            case OperatorRequest.ScheduleRestart schedule:
                loop.Node.Apply(
                    new RestartScheduled(schedule.Plan with { PostmasterStart = v.Sql()?.PostmasterStartTime })
                );
                ticket.Finish(202, "Restart scheduled");
                break;
            case OperatorRequest.CancelRestart:
                loop.Node.Apply(new RestartScheduled(Plan: null));
                ticket.Finish(200, "scheduled restart deleted");
                break;
            case OperatorRequest.Reinitialize reinit:
                loop.Node.Apply(new OperationBegan(new Reinitialization(reinit.FromLeader)));
                ticket.Finish(200, "reinitialize started");
                break;
            case OperatorRequest.CheckPromotion:
                jobs.Start(new JobSpec.CheckPromotion(v.Remote()!, ticket.Id)); // admitted only on a standby leader
                break;
            case OperatorRequest.Promise promise:
                failsafe.Promise(ticket, promise);
                break;
            case OperatorRequest.Failover failover:
                await WriteAsync(v, ticket, NodeName.Nobody, failover.Candidate, allowSlotLoss: false);
                break;
        }
    }

    /// <summary>
    /// Responds to finished restarts. A restart has no timeout, because a shutdown can take arbitrarily long.
    /// </summary>
    private void FollowRestart(NodeView v)
    {
        foreach (var ticket in mailbox.Open())
        {
            if (
                ticket is { IsAdmitted: true, Request: OperatorRequest.Restart }
                && (v.State.Operation as Restart)?.RequestId != ticket.Id
            )
            {
                var outcome =
                    v.State.EndedOperation is Restart { Outcome: { } ended } last && last.RequestId == ticket.Id
                        ? ended
                        : RestartOutcome.Failed;
                var (code, text) = Endings.OfRestart(outcome);
                ticket.Finish(code, text);
            }
        }
    }

    private async Task ScheduleAsync(NodeView v, Ticket ticket, string value)
    {
        var outcome = await PutAsync(v, value);
        ticket.Finish(
            outcome == WriteOutcome.Written ? 202 : 503,
            outcome == WriteOutcome.Written ? "Switchover scheduled" : WhyNot(outcome)
        );
    }

    private async Task WriteAsync(NodeView v, Ticket ticket, NodeName leader, NodeName candidate, bool allowSlotLoss)
    {
        var outcome = await PutAsync(
            v,
            FailoverRecordWriter.Write(leader, candidate, scheduledAt: null, allowSlotLoss)
        );
        if (outcome == WriteOutcome.Written)
        {
            _written[ticket] = v.Cluster?.LeaderName ?? NodeName.Nobody;
        }
        else
        {
            ticket.Finish(503, WhyNot(outcome));
        }

        loop.Node.Wake();
    }

    /// <summary>
    /// Writes <c>/failover</c> if it is unchanged since the admission. Another member may have admitted a request at
    /// the same time.
    /// </summary>
    private Task<WriteOutcome> PutAsync(NodeView v, string value) =>
        dcs.WriteAsync(
            DcsRecord.Failover,
            value,
            v.Cluster?.Failover.Version,
            v.At + v.Settings.RetryTimeout,
            CancellationToken.None
        );

    /// <summary>
    /// Describes a failed write. An unconfirmed write may have succeeded, in which case the request is executed.
    /// </summary>
    private static string WhyNot(WriteOutcome outcome) =>
        outcome == WriteOutcome.Refused
            ? "another switchover or failover already in progress"
            : "The DCS did not confirm the request, but it may still be executed. Check GET /cluster before retrying";

    private Ticket? Find(long id) => Array.Find(mailbox.Open(), ticket => ticket.Id == id);
}
