using HaAgent.Model.Server;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Sql;

namespace HaAgent.Postgres.Runtime;

/// <summary>
/// Checks through the socket whether the server that wrote <c>postmaster.pid</c> still runs. No other evidence exists
/// for a server that has its own PID and IPC namespaces. Calls must not overlap.
/// </summary>
internal sealed class LockFileOwnerProbe(ServerContext context, Func<PostgresProbe> createProbe)
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(2);

    /// <summary>A postmaster writes the file, then allocates its memory, and then records its start time.</summary>
    private static readonly TimeSpan MaxStartDelay = TimeSpan.FromMinutes(1);

    private long? _confirmedStart;

    public async Task<bool> MayBeRunningAsync(PostmasterPidFile? file)
    {
        if (file is not { IsSingleUser: false } || file.Pid == context.Postmaster.LastExitedPid)
        {
            return false;
        }

        if (file.StartedAt == _confirmedStart)
        {
            return !await PostmasterPing.IsRefusedAsync(file, ProbeTimeout, context.Clock);
        }

        // Use the configured address, because a file that was copied from another member has that member's address.
        await using var probe = createProbe();
        var (sql, _) = await probe.ProbeAsync(pidFile: null, file, context.Now + ProbeTimeout);
        var delay = (sql as SqlReading.Answered)?.PostmasterStartTime?.ToUnixTimeSeconds() - file.StartedAt;
        if (delay >= 0 && delay <= MaxStartDelay.TotalSeconds)
        {
            _confirmedStart = file.StartedAt;
            return true;
        }

        return sql is SqlReading.Rejecting;
    }
}
