using System.Collections.Immutable;
using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;
using HaAgent.Model.Values;

namespace HaAgent.Model.Server;

/// <summary>The address of a member's REST API, which a node remembers after the member's key has expired.</summary>
/// <param name="TlsKey">See <see cref="Member.TlsKey"/>.</param>
public sealed record KnownMember(NodeName Name, string ApiUrl, string? TlsKey = null)
{
    /// <summary>Limits the list in a cluster whose members keep getting new names.</summary>
    private const int MaxAbsent = 16;

    /// <summary>Returns the present members, and then the absent ones that are not forgotten, latest first.</summary>
    /// <returns>The same instance if nothing has changed.</returns>
    public static ImmutableList<KnownMember> Update(ImmutableList<KnownMember> known, ClusterState cluster)
    {
        var present = cluster
            .Members.Select(member =>
                member.ApiUrl is { } url ? new KnownMember(member.Name, url, member.TlsKey) : null
            )
            .OfType<KnownMember>();
        var absent = known.Where(member => cluster.FindMember(member.Name) is null && !member.IsForgottenIn(cluster));
        var updated = present.Concat(absent.Take(MaxAbsent));
        return updated.SequenceEqual(known) ? known : [.. updated];
    }

    private bool IsForgottenIn(ClusterState cluster) =>
        cluster.Operations.Last?.Request is { Kind: OperationKind.Forget, Member: { } forgotten }
        && new NodeName(forgotten).ToSlotName() == Name.ToSlotName()
        && !cluster.Status.RetainSlots.Contains(Name.ToSlotName());
}
