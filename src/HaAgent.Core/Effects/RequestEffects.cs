using HaAgent.Core.Cluster;
using HaAgent.Core.Cluster.Records;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Pump;
using HaAgent.Core.Server;

namespace HaAgent.Core.Effects;

/// <summary>Answers operators: admission and refusal by the core's word, the end of a hand-over by what the store shows.</summary>
internal sealed class RequestEffects(
    IDcs dcs,
    ISettingsSource settings,
    Mailbox mailbox,
    FailsafeEffects failsafe,
    JobRunner jobs,
    LiveNode node,
    Background background
)
{
    private static readonly TimeSpan Longest = TimeSpan.FromMinutes(5);

    /// <summary>The requests that are written to the DCS, each with the leader at the time of its admission.</summary>
    private readonly Dictionary<Ticket, NodeName> _written = [];

    public void Admit(NodeView v, long id)
    {
        // A client that has withdrawn its request expects that nothing is done.
        if (Find(id) is { } ticket && ticket.Admit())
        {
            background.Run(ticket.FailOnExceptionAsync(background.Faults, () => PerformAsync(v, ticket)));
        }
    }

    public void Refuse(Decision.Refuse refuse) => Find(refuse.RequestId)?.Refuse(refuse.Code, refuse.Text);

    /// <summary>Answers the request that a job was started for.</summary>
    public void OnJobEnded(JobSpec job, JobResult result)
    {
        if (job is JobSpec.CheckPromotion check)
        {
            var (code, text) = PromotionCheck.Answer(result);
            Find(check.RequestId)?.Finish(code, text);
        }
    }

    /// <summary>Looks whether an admitted hand-over has come to its end; called with each new picture.</summary>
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
                // The client has timed out, and the request must not keep its place in the mailbox.
                _written.Remove(ticket);
                ticket.Finish(503, "status unknown: nothing was heard of it for too long");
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
                node.Apply(new OperationBegan(Restart.Of(v, ticket.Id, restart.Timeout)));
                break;
            case OperatorRequest.ScheduleRestart schedule:
                node.Apply(new RestartScheduled(schedule.Plan with { PostmasterStart = v.Sql()?.PostmasterStartTime }));
                ticket.Finish(202, "Restart scheduled");
                break;
            case OperatorRequest.CancelRestart:
                node.Apply(new RestartScheduled(Plan: null));
                ticket.Finish(200, "scheduled restart deleted");
                break;
            case OperatorRequest.Reinitialize reinit:
                node.Apply(new OperationBegan(new Reinitialization(reinit.FromLeader)));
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

    /// <summary>A restart ends when it ends: however long the stop took.</summary>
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
        var outcome = await PutAsync(v, FailoverRecordWriter.Write(leader, candidate, null, allowSlotLoss));
        if (outcome == WriteOutcome.Written)
        {
            _written[ticket] = v.Cluster?.LeaderName ?? NodeName.Nobody;
        }
        else
        {
            ticket.Finish(503, WhyNot(outcome));
        }

        node.Wake();
    }

    /// <summary>Over what was there when it was admitted: another member may have admitted another request at the same moment.</summary>
    private Task<WriteOutcome> PutAsync(NodeView v, string value) =>
        dcs.WriteAsync(
            DcsRecord.Failover,
            value,
            v.Cluster?.Failover.Version,
            v.At + v.Settings.RetryTimeout,
            CancellationToken.None
        );

    /// <summary>What was not confirmed may be in the store, and is carried out then.</summary>
    private static string WhyNot(WriteOutcome outcome) =>
        outcome == WriteOutcome.Refused
            ? "another switchover or failover already in progress"
            : "The configuration store did not confirm the request, which may be carried out all the same: look at GET /cluster before repeating it";

    private Ticket? Find(long id) => Array.Find(mailbox.Open(), ticket => ticket.Id == id);
}
