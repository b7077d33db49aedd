using System.Diagnostics;
using System.Text.Json.Nodes;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Ctl.Sql;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Diagnostics.Members;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.Commands;

/// <summary>The last part of <c>recover</c>: makes the surviving member the primary under the new etcd.</summary>
internal sealed class SurvivorPromotion(CtlContext context)
{
    /// <summary>Writes WAL, so the commit waits like any other, but leaves nothing and fires no trigger.</summary>
    private const string TestWrite = "SELECT pg_catalog.lo_unlink(pg_catalog.lo_create(0))";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(5);

    /// <summary>The time for the start and the promotion, in addition to the agent's wait of one <c>ttl</c>.</summary>
    private static readonly TimeSpan PromotionTimeout = TimeSpan.FromMinutes(2);

    /// <summary>Requests the promotion, and waits until a test write has been committed.</summary>
    /// <exception cref="CtlException">No write has succeeded in time, or the DCS is unavailable.</exception>
    public async Task MakeWritableAsync(MemberReport survivor)
    {
        var ttl = TimeSpan.FromSeconds(survivor.Document.GetInteger("haagent", "timing", "ttl") ?? 0);
        var deadline = Instant.Now(context.Clock) + ttl + PromotionTimeout;
        context.Terminal.WriteLine($"Waiting for {survivor.Name} to accept writes. This takes about one ttl.");
        while (await AdvanceAsync(survivor.Name) is { } obstacle)
        {
            if (Instant.Now(context.Clock) >= deadline)
            {
                throw new CtlException(
                    $"No write has succeeded on {survivor.Name}: {obstacle}. Remove the cause, and run this command again."
                );
            }

            await context.SleepAsync(PollInterval);
        }

        context.Terminal.WriteLine($"Success: {survivor.Name} is the primary, and has committed a test write.");
    }

    /// <summary>Takes the next step. Each one can be repeated.</summary>
    /// <returns>What is still missing; null after a successful write.</returns>
    private async Task<ErrorMessage?> AdvanceAsync(NodeName name)
    {
        var cluster = await context.Dcs.ReadAsync();
        if (cluster.FindMember(name) is not { } member)
        {
            return "its agent has not registered in the new etcd";
        }

        // A pause prevents the promotion, and strict mode would block all commits, because no standby is left.
        var config = ClusterConfig.From(cluster);
        if (config.Modes.IsPaused || config.Settings?.Sync.IsStrict == true)
        {
            var patch = new JsonObject { ["pause"] = null, ["synchronous_mode_strict"] = null };
            var reply = await context.Api.SendAsync(HttpMethod.Patch, member, "config", patch);
            return $"the cluster is paused or in strict mode (status of the change: {reply.Status})";
        }

        if (cluster.IsUnlocked)
        {
            // An agent ignores a request that it finds at its start in a replaced DCS, so write it again each time.
            var request = FailoverRecord.Write(NodeName.None, name, scheduledAt: null, allowDataLoss: true);
            await context.Dcs.WriteAsync(DcsRecord.Failover, request, cluster.Failover.Version);
        }

        var isLeading = cluster.LeaderName == name && member.IsActivePrimary && cluster.Config is not null;
        if (isLeading && MemberAddress.From(member) is { } address)
        {
            return await TryWriteAsync(address);
        }

        return (await MemberSurvey.FetchAsync(context, member)).Reason ?? "its agent does not respond";
    }

    private async Task<ErrorMessage?> TryWriteAsync(MemberAddress address)
    {
        var target = new SqlTarget(
            address.Host,
            address.Port,
            User: null,
            Password: null,
            Database: null,
            ExpectedInRecovery: false
        );
        try
        {
            // A canceled wait for a standby would be reported as a successful commit, so the query is left running.
            var write = context.Sql.QueryAsync(SuperuserLogin.Apply(target, context), TestWrite, context.Cancellation);
            return await write.WaitAsync(WriteTimeout, context.Clock, context.Cancellation) switch
            {
                QueryOutcome.Rows => null,
                QueryOutcome.Failed failed => failed.Message,
                QueryOutcome.WrongRole => "PostgreSQL is still in recovery",
                _ => throw new UnreachableException(),
            };
        }
        catch (TimeoutException)
        {
            return "the commit does not finish; check synchronous_standby_names";
        }
    }
}
