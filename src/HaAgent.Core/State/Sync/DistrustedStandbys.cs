using System.Collections.Immutable;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Core.State.Sync;

/// <summary>
/// The names that a primary must not count as synchronous standbys. A name is distrusted if another client may be
/// connected under it, or if the member's data may lack acknowledged commits. Names are compared ignoring case.
/// </summary>
public sealed record DistrustedStandbys
{
    private static readonly StringComparer Comparer = StringComparer.OrdinalIgnoreCase;

    public static DistrustedStandbys None { get; } = new();

    public ImmutableHashSet<string> Names { get; private init; } = ImmutableHashSet.Create<string>(Comparer);

    /// <summary>Describes a connection that uses a member's name and is not trusted; null if there is none.</summary>
    public string? Problem { get; private init; }

    /// <summary>
    /// The members whose key shows that they are not streaming, although a connection streams under their name. Each
    /// value is the time when this was first seen.
    /// </summary>
    private ImmutableDictionary<string, Instant> ContradictedSince { get; init; } =
        ImmutableDictionary.Create<string, Instant>(Comparer);

    /// <summary>Recomputes the distrusted names from a new probe of the local server.</summary>
    /// <param name="names">The names to check: the other members and the synchronous standbys.</param>
    internal DistrustedStandbys Update(
        SqlReading.Answered sql,
        IEnumerable<string> names,
        ImmutableArray<Member> members,
        HaSettings settings
    )
    {
        var next = None with
        {
            Names = None.Names.Union(members.Where(StandbyTrust.HasUnverifiedData).Select(GetName)),
        };
        foreach (var name in names.Distinct(Comparer))
        {
            var problem = StandbyTrust.FindMismatch(sql, name, settings.UseSlots);
            if (problem is null && IsContradictedByMemberKey(sql, name, members))
            {
                // A member publishes its state once per loop_wait, so its member key may just be out of date. Allow
                // time for an update.
                var since = ContradictedSince.GetValueOrDefault(name, sql.QueriedAt);
                next = next with { ContradictedSince = next.ContradictedSince.SetItem(name, since) };
                problem =
                    sql.QueriedAt < since + settings.LoopWait + settings.RetryTimeout
                        ? null
                        : $"a replication connection uses the application_name {name}, but that member is not streaming";
            }

            if (problem is not null)
            {
                next = next with { Names = next.Names.Add(name), Problem = next.Problem ?? problem };
            }
        }

        return next;
    }

    private static bool IsContradictedByMemberKey(
        SqlReading.Answered sql,
        string name,
        ImmutableArray<Member> members
    ) =>
        !StandbyTrust.GetSenders(sql, name).IsEmpty
        && members.Any(member => Comparer.Equals(GetName(member), name) && StandbyTrust.ReportsNotStreaming(member));

    private static string GetName(Member member) => member.Name.Value;
}
