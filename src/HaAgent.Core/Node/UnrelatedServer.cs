using HaAgent.Model.Server;

namespace HaAgent.Core.Node;

/// <summary>Recognizes the running server of another cluster, at which the agent was pointed by mistake.</summary>
internal static class UnrelatedServer
{
    /// <summary>PostgreSQL truncates a longer <c>cluster_name</c>.</summary>
    private const int MaxNameLength = 63;

    /// <summary>Returns whether it is proven that the running server has never served this cluster.</summary>
    /// <remarks>
    /// A different system identifier is not enough. If an empty member bootstraps a wiped scope, the real primary
    /// differs too, and must be fenced. Its node record shows that or, just after Patroni, its <c>cluster_name</c>.
    /// </remarks>
    public static bool IsRunningUnrelatedServer(this NodeView view)
    {
        if (!view.HasSystemIdMismatch() || view.Directory() is not { IsUnfinished: false })
        {
            return false;
        }

        var hasNodeRecord = view.State.HadNodeRecord || view.State.Data.Record.SystemIdentifier.Length > 0;
        return !hasNodeRecord
            && view.Postgres.Process is ServerProcess.Running { ClusterName: { } name }
            && !MayBeScope(name, view.Scope);
    }

    /// <summary>PostgreSQL replaces the characters that are not printable ASCII, in a way that varies.</summary>
    private static bool MayBeScope(string clusterName, string scope)
    {
        var unchanged = string.Concat(scope.TakeWhile(c => char.IsBetween(c, ' ', '~')).Take(MaxNameLength));
        return unchanged == scope
            ? clusterName == scope
            : clusterName.Length > 0 && clusterName.StartsWith(unchanged, StringComparison.Ordinal);
    }
}
