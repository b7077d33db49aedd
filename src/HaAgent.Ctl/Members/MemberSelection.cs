using System.Diagnostics;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.Members;

/// <summary>Selects the members that a command applies to, by the rules of <c>patronictl</c>.</summary>
internal static class MemberSelection
{
    /// <summary>Returns the members that have the given role.</summary>
    /// <param name="role">One of the values of <c>--role</c>.</param>
    public static Member[] WithRole(ClusterState cluster, string role) =>
        [.. cluster.Members.Where(member => HasRole(role, member, member.Name == cluster.LeaderName))];

    /// <summary>
    /// Returns the leader followed by the other members in name order. Cluster-wide requests try the members in this
    /// order.
    /// </summary>
    public static Member[] LeaderFirst(ClusterState cluster) =>
        [.. cluster.Members.OrderBy(member => member.Name == cluster.LeaderName ? 0 : 1)];

    /// <summary>Returns the values of <c>--role</c> and <c>--member</c>, each null if absent.</summary>
    /// <exception cref="CtlException">Both options were given.</exception>
    public static (string? Role, string? Member) GetRoleOrMember(ParsedArguments args) =>
        args.Has(CommonOptions.Role) && args.Has(CommonOptions.Member)
            ? throw new CtlException("--role and --member are mutually exclusive options")
            : (args.GetText(CommonOptions.Role), args.GetText(CommonOptions.Member));

    /// <summary>
    /// Returns the named member or, if <paramref name="member"/> is null, the members that have the role.
    /// </summary>
    public static IEnumerable<Member> FindMatching(ClusterState cluster, string? role, string? member) =>
        member is null
            ? WithRole(cluster, role ?? "any")
            : cluster.Members.Where(candidate => candidate.Name.Value == member);

    /// <summary>Prints the member table and returns the members that match the filter.</summary>
    /// <exception cref="CtlException">No member matches.</exception>
    public static Member[] PrintAndSelect(CtlContext context, ClusterState cluster, MemberFilter filter)
    {
        var membersWithRole = WithRole(cluster, filter.Role);
        if (membersWithRole.Length == 0 && filter.Names.Length == 0)
        {
            // patronictl prints this message even if the cluster has members with other roles.
            throw new CtlException($"{context.ClusterName} cluster doesn't have any members");
        }

        MemberTable.Print(context, cluster);
        if (filter.Names.Length == 0)
        {
            return membersWithRole;
        }

        Member[] selected = [.. membersWithRole.Where(member => filter.Names.Contains(member.Name.Value))];
        if (selected.Length == 0)
        {
            var role = filter.IsRoleImplied ? filter.Role : $"'{filter.Role}'";
            throw new CtlException($"No {role} among provided members");
        }

        return selected;
    }

    /// <summary>Asks the operator to confirm an action on the members.</summary>
    /// <param name="action">The verb in the prompt, such as <c>reload</c>.</param>
    /// <exception cref="CtlException">The operator declined.</exception>
    public static Task ConfirmAsync(CtlContext context, string action, IEnumerable<Member> members) =>
        context.ConfirmAsync($"Are you sure you want to {action} members {JoinNames(members)}?", $"Aborted {action}");

    public static string JoinNames(IEnumerable<Member> members) =>
        string.Join(", ", members.Select(member => member.Name));

    private static bool HasRole(string role, Member member, bool isLeader) =>
        role switch
        {
            "any" => true,
            "leader" => isLeader,
            "primary" => isLeader && member.Role != PostgresRole.StandbyLeader,
            "standby-leader" => isLeader && member.Role != PostgresRole.Primary,
            "replica" or "standby" => !isLeader,
            _ => throw new UnreachableException(),
        };
}

/// <summary>The role and the member names given on the command line.</summary>
/// <param name="Names">If empty, all members with the role match.</param>
/// <param name="IsRoleImplied">Whether the role is implied by the command instead of given with <c>--role</c>.</param>
internal sealed record MemberFilter(string Role, string[] Names, bool IsRoleImplied = false)
{
    /// <summary>Reads the filter from <c>--role</c> and the member name arguments.</summary>
    public static MemberFilter From(ParsedArguments args) =>
        new(args.GetText(CommonOptions.Role) ?? "any", args.GetAll(CommonOptions.Members));
}
