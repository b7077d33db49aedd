using HaAgent.Ctl.Doctor.Gathering;
using HaAgent.Model.Doctor;

namespace HaAgent.Ctl.Doctor.Checks;

/// <summary>Checks the poolers that each member would pause in a switchover. See docs/configure/pgbouncer.md.</summary>
internal static class PoolerChecks
{
    public static IEnumerable<Finding> CheckPoolers(ClusterEvidence evidence) =>
        evidence.ForEachNode(reply =>
            reply
                .Node.Poolers.SelectMany(pooler => CheckPooler(pooler, evidence.HasLeaderChanged))
                .OrOk(
                    reply.Node.Poolers.Length == 0
                        ? "no pooler is configured to be paused in a switchover"
                        : "each pooler accepts the login, points to the leader and is not paused"
                )
        );

    private static IEnumerable<Finding?> CheckPooler(PoolerDiagnosis pooler, bool hasLeaderChanged)
    {
        if (pooler.Error is { } error)
        {
            return
            [
                Finding.Warning(
                    error,
                    "Check PgBouncer, the firewall and haagent.pgbouncer. A switchover would not pause this pooler."
                ),
            ];
        }

        return pooler
            .SettingProblems.Select(problem => Finding.Warning(problem, "Reload PgBouncer after the change."))
            .Prepend(CheckDatabases(pooler, hasLeaderChanged));
    }

    private static Finding? CheckDatabases(PoolerDiagnosis pooler, bool hasLeaderChanged)
    {
        if (hasLeaderChanged || pooler.LeaderAddress is not { } leader)
        {
            return Finding.Unknown(
                "the leader has just changed, or the member knows no leader that accepts writes",
                "See the checks leader and members."
            );
        }

        if (pooler.Databases.Length == 0)
        {
            return Finding.Unknown(
                $"PgBouncer at {pooler.Address} shows no database that could follow the leader",
                "Check pgbouncer.ini and haagent.pgbouncer.databases. The fallback entry * shows only databases in use."
            );
        }

        // Other entries may lead to a replica on purpose.
        var following = pooler.Databases.Where(database => database.Server == leader).ToList();
        if (following.Count == 0)
        {
            var targets = string.Join(", ", pooler.Databases.Select(entry => $"{entry.Name} points to {entry.Server}"));
            return Finding.Warning(
                $"no database of PgBouncer at {pooler.Address} points to the leader at {leader}: {targets}",
                "Check that haagent-pgbouncer.service or the agent runs on the pooler's host, and see its log."
            );
        }

        var paused = following.Where(database => database.IsPaused).Select(database => database.Name).ToList();
        return paused.Count == 0
            ? null
            : Finding.Warning(
                $"PgBouncer at {pooler.Address} has paused databases: {string.Join(", ", paused)}",
                "Unless a switchover or a restart is in progress, run RESUME for each of them in the admin console."
            );
    }
}
