using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.State.Failsafe;
using HaAgent.Core.State.Requests;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;
using HaAgent.Runtime.Ports;
using HaAgent.Runtime.Requests;
using HaAgent.Runtime.Threading;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Effects;

/// <summary>
/// Implements <c>failsafe_mode</c>, in which a leader that cannot reach the DCS stays primary as long as all other
/// members promise not to take over. As the leader, this node requests those promises. As a replica, this node gives a
/// promise when the leader requests one.
/// </summary>
internal sealed class FailsafeEffects(
    IPeers peers,
    IPromiseFile file,
    NodeContext node,
    BackgroundTasks background,
    TimeProvider clock,
    ILogger logger
)
{
    private const string Activity = "the failsafe promise file";

    private readonly RepeatFilter _refusalLogFilter = new(TimeSpan.FromSeconds(30), clock);

    /// <summary>The last promise that was saved to disk; null if there is none.</summary>
    private FailsafePromise? _savedPromise;

    /// <summary>Loads the promise that the previous agent process saved. That promise binds this process too.</summary>
    public void LoadPromise()
    {
        if (file.Read() is { } promise)
        {
            node.Apply(new PromiseGiven(promise));
            background.RunWithFaultBarrier(Activity, () => DeleteWhenExpiredAsync(promise));
        }
    }

    /// <summary>
    /// Deletes the saved promise if the node's state no longer contains a promise. Otherwise the saved promise would
    /// bind the next agent process, although this node may be the leader by then.
    /// </summary>
    public void DeleteObsoletePromise(NodeState state)
    {
        if (_savedPromise is { } saved && state.Failsafe.Promise is null)
        {
            _savedPromise = null;
            background.RunWithFaultBarrier(Activity, () => file.DeleteAsync(saved, CancellationToken.None));
        }
    }

    public void RequestPromises(NodeView view, Decision.RequestFailsafe decision)
    {
        node.Apply(new FailsafeRequestSent(view.At));
        background.Track(RequestPromisesAsync(view, decision));
    }

    /// <summary>
    /// Promises the requesting leader that this node will not take over. The promise takes effect immediately, but the
    /// request is acknowledged only after the promise has been saved to disk.
    /// </summary>
    public void GivePromise(PendingRequest pending, OperatorRequest.Failsafe request)
    {
        var now = Instant.Now(clock); // Use the current time, because the last view may predate the request.
        var promise = new FailsafePromise(request.Leader, now, now + request.Duration);
        if (node.State.Failsafe.Promise is not { } last || last.Until < now)
        {
            EffectsLog.PromiseGiven(logger, promise.To, request.Duration.TotalSeconds);
        }

        node.Apply(new PromiseGiven(promise));
        node.Apply(new SlotPositionsReceived(request.Slots));
        background.Track(
            pending.FailOnExceptionAsync(background.Faults, () => SaveAndAcknowledgeAsync(pending, promise))
        );
    }

    private async Task RequestPromisesAsync(NodeView view, Decision.RequestFailsafe decision)
    {
        var body = FailsafeRecord.WriteRequest(
            view.Self,
            view.Postgres.ConnUrl ?? node.Identity.ConnUrl,
            view.Settings.ApiUrl ?? node.Identity.ApiUrl,
            view.Sql() is { } sql ? SlotPositions.GetPublished(view, sql) : []
        );
        var responses = decision.Members.IsEmpty
            ? []
            : await peers.RequestFailsafeAsync(decision.Members, body, decision.Timeout, CancellationToken.None);
        foreach (var refusal in responses.Where(response => response.PromisedFor is null))
        {
            var level = _refusalLogFilter.GetLevel(LogLevel.Warning, refusal.Name.Value, refusal.Detail);
            EffectsLog.FailsafeRefused(logger, level, refusal.Name, refusal.Detail);
        }

        // The leader stays primary only if every member gave a promise, and only for the duration of the shortest
        // promise, but at most for ttl.
        var allPromised = responses.All(response => response.PromisedFor is not null);
        var promisedFor = allPromised
            ? responses.Select(response => response.PromisedFor).Append(view.Settings.Ttl).Min()
            : null;

        var positions = responses
            .Where(response => response.Position.IsKnown)
            .Select(response => KeyValuePair.Create(response.Name.ToSlotName(), response.Position));

        // SetItems tolerates duplicates: two member names can map to the same slot name.
        node.ApplyAndWake(new SlotPositionsReceived(ImmutableDictionary<string, Lsn>.Empty.SetItems(positions)));
        node.ApplyAndWake(new FailsafeResponsesReceived(view.At, promisedFor, Instant.Now(clock)));
    }

    private async Task SaveAndAcknowledgeAsync(PendingRequest pending, FailsafePromise promise)
    {
        if (!await file.SaveAsync(promise, CancellationToken.None))
        {
            pending.Finish(RequestOutcome.Failed, "The promise could not be saved");
            return;
        }

        // Patroni treats the response as a promise only if the body is exactly "Accepted".
        pending.Finish(RequestOutcome.Done, "Accepted");
        await DeleteWhenExpiredAsync(promise);
    }

    private async Task DeleteWhenExpiredAsync(FailsafePromise promise)
    {
        _savedPromise = promise;
        await Task.Delay(promise.Until.DelayFrom(Instant.Now(clock)), clock);
        await file.DeleteAsync(promise, CancellationToken.None);
    }
}
