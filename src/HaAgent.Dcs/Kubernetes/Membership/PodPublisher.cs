using HaAgent.Dcs.Kubernetes.State;
using HaAgent.Dcs.Kubernetes.Storage;
using HaAgent.Dcs.Records;
using HaAgent.Dcs.Transport;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Platform.Threading;

namespace HaAgent.Dcs.Kubernetes.Membership;

/// <summary>Publishes this member's record and role labels on its Pod.</summary>
/// <param name="onWriting">Called before the record is attached to a lease.</param>
internal sealed class PodPublisher(ObjectStore store, Action<LeaseId> onWriting)
{
    private Task _labeling = Task.CompletedTask;

    /// <inheritdoc cref="IDcsMembership.WriteMemberAsync"/>
    public async Task<WriteOutcome> WriteAsync(string json, DcsCall call)
    {
        using var ownWrite = store.Keys.BeginOwnWrite(DcsKeys.GetMemberKeyName(store.Options.Self), json);
        return await store.TransactAsync(
            async basis =>
                FindOwnRecord(basis) is { IsExpired: false } own && own.Json == json
                    ? WriteOutcome.Written
                    : await WriteAsync(basis, json, call),
            call
        );
    }

    /// <summary>Writes the record again if it would otherwise expire, or if the labels do not match it.</summary>
    public Task<WriteOutcome> RenewAsync(DcsCall call) =>
        store.TransactAsync(
            async basis =>
                FindOwnRecord(basis) is { } own && (WouldExpire(basis, own) || HasWrongLabels(basis, own))
                    ? await WriteAsync(basis, own.Json, call)
                    : WriteOutcome.Written,
            call
        );

    /// <summary>
    /// Corrects the labels in the background, so that a slow request does not delay the next renewal.
    /// </summary>
    public void StartLabelUpdate()
    {
        if (_labeling.IsCompleted && store.Current.IsLoaded)
        {
            _labeling = UpdateLabelsAsync(
                    new(store.Connection.Now + store.Connection.RequestTimeout, CancellationToken.None)
                )
                .Observe("updating the labels of the Pods", store.Connection.Log);
        }
    }

    private static bool WouldExpire(ObjectSnapshot basis, ObservedMember own) =>
        own.ExpiresAt != Instant.Never && !basis.Lock.IsHeldWith(own.Lease);

    private async Task UpdateLabelsAsync(DcsCall call)
    {
        await RenewAsync(call);
        await store.TransactAsync(basis => RemoveStaleLeaderLabelsAsync(basis, call), call);
    }

    /// <summary>
    /// A lost leader cannot remove its own label, so a Service would send it half of the connections.
    /// </summary>
    private async Task<WriteOutcome> RemoveStaleLeaderLabelsAsync(ObjectSnapshot basis, DcsCall call)
    {
        if (!basis.Lock.IsHeldWith(store.Lease))
        {
            return WriteOutcome.Written;
        }

        var labels = store.Options.RoleLabels;
        var stale = basis.Members.Where(member =>
            member.IsExpired && member.Pod != basis.OwnPod && labels.ShowLeader(member.Pod.Labels)
        );
        foreach (var member in stale)
        {
            await store.WritePodAsync(basis, member.Pod, labels.Get("{}", holdsLock: false), annotations: [], call);
        }

        return WriteOutcome.Written;
    }

    private ObservedMember? FindOwnRecord(ObjectSnapshot basis) =>
        basis.FindMember(store.Options.Self.Value) is { } member && member.Lease == store.Lease ? member : null;

    private bool HasWrongLabels(ObjectSnapshot basis, ObservedMember own) =>
        GetLabels(basis, own.Json).Any(label => own.Pod.Labels.GetValueOrDefault(label.Key) != label.Value);

    /// <remarks>The lease is not compared, so that the leader's Pod keeps its label while its agent restarts.</remarks>
    private Dictionary<string, string?> GetLabels(ObjectSnapshot basis, string json) =>
        store.Options.RoleLabels.Get(json, holdsLock: basis.Lock.Holder == store.Options.Self.Value);

    private async Task<WriteOutcome> WriteAsync(ObjectSnapshot basis, string json, DcsCall call)
    {
        if (KubernetesJoinCheck.CheckOwnPod(basis) is { } problem)
        {
            store.Connection.ReportRejection(new(problem));
            return WriteOutcome.Denied;
        }

        var stamp = store.CreateStamp();
        onWriting(stamp.Lease);
        var annotations = new Dictionary<string, string?>
        {
            [ObservedMember.Annotation] = json,
            [LeaseStamp.Annotation] = stamp.Format(json, store.CreateId()),
        };
        await store.WritePodAsync(basis, basis.OwnPod, GetLabels(basis, json), annotations, call);
        return WriteOutcome.Written;
    }
}
