using System.Text.Json.Nodes;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Events;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Diagnostics.Events;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;
using HaAgent.Platform.Http;

namespace HaAgent.Ctl.Commands;

/// <summary>Delivers a confirmed switchover or failover, and prints its result.</summary>
/// <remarks>The texts that it matches are defined by Patroni's REST API, which reports no other result.</remarks>
internal sealed class LeaderChangeSender(
    CtlContext context,
    ClusterState cluster,
    ClusterConfig config,
    LeaderChangeRequest request
)
{
    /// <summary>
    /// The number of fractional digits in the timestamps that <c>patronictl</c> prints for these commands.
    /// </summary>
    private const int TimestampDigits = 5;

    private const int MinLoopWaitSeconds = 10;
    private const int TimeoutMarginSeconds = 30;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>The latest snapshot. The wait for the new leader replaces it.</summary>
    private ClusterState _cluster = cluster;

    private string CapitalizedAction => char.ToUpperInvariant(request.Action[0]) + request.Action[1..];

    /// <summary>
    /// The timeout of the REST request. A member waits up to twice <c>loop_wait</c> (at least 20 s) for the leader
    /// change before responding, and this timeout is 30 s longer.
    /// </summary>
    private TimeSpan RequestTimeout =>
        TimeSpan.FromSeconds((2 * Math.Max(MinLoopWaitSeconds, config.LoopWaitSeconds)) + TimeoutMarginSeconds);

    /// <summary>
    /// Sends the request to the leader, or to the candidate if there is no leader. If that member is unreachable, the
    /// request is written to the DCS instead.
    /// </summary>
    /// <exception cref="CtlException">There is no member to ask, or the result is unknown.</exception>
    public async Task SendAsync()
    {
        // Like patronictl, send the candidate even if it is null.
        var body = new JsonObject
        {
            ["candidate"] = request.Candidate,
            ["site"] = request.Site,
            ["leader"] = request.Leader?.Name.Value,
            ["scheduled_at"] = request.ScheduledAt is { } time ? IsoTime.Format(time) : null,
            [FailoverRecord.AllowSlotLoss] = JsonText.Flag(request.AllowSlotLoss),
            [FailoverRecord.AllowDataLoss] = JsonText.Flag(request.AllowDataLoss),
        }.WithoutNulls(except: "candidate");
        var member = _cluster.LeaderMember
            ?? _cluster.FindMember(new NodeName(request.Candidate ?? ""))
            ?? throw new CtlException("This cluster has no leader");

        // Patroni keeps no event journal, so the HaAgent members must learn of the operator separately.
        if (!member.RunsHaAgent)
        {
            await AnnounceAsync();
        }

        var response = await PostAsync(member, body);
        if (response.Status is not null)
        {
            await PrintResponseAsync(response);
            return;
        }

        if (!response.IsUnsent)
        {
            // The member may still be executing the request. Do not fall back to the DCS, because a second request
            // could undo the result of the first.
            throw new CtlException(
                $"{CapitalizedAction} result unknown, {member.Name} did not respond ({response.Text}). Check with the list command before you try again."
            );
        }

        context.Log.Warning($"Member {member.Name} is not accessible: {response.Text}");
        if (member.RunsHaAgent)
        {
            // The unreachable member would have recorded the operator. For Patroni, the change is already announced.
            await AnnounceAsync();
        }

        await WriteFailoverKeyAsync();
    }

    private async Task PrintResponseAsync(MemberReply response)
    {
        if (response.Status is 200 or 202)
        {
            context.Terminal.WriteLine($"{context.FormatCurrentTime(TimestampDigits)} {response.Text}");
            MemberTable.Print(context, await context.Dcs.ReadAsync());

            // The status is also 200 if a member other than the candidate was promoted. Only the text shows that.
            if (response.Text.Contains("\" instead of \"", StringComparison.Ordinal))
            {
                context.MarkFailed();
            }

            return;
        }

        context.Terminal.WriteLine(DescribeRefusal(response));
        context.MarkFailed();
        if (!context.IsPatronictl)
        {
            await MemberSurvey.PrintBlockingQueriesAsync(context, _cluster, request.Candidate);
        }
    }

    private Task AnnounceAsync() =>
        ChangeAnnouncement.SendAsync(context, _cluster, RequestSubjects.ForLeaderChange(_cluster.LeaderName));

    /// <summary>
    /// Posts the request. If the member runs an old Patroni that lacks <c>/switchover</c>, posts the request to
    /// <c>/failover</c> instead.
    /// </summary>
    private async Task<MemberReply> PostAsync(Member member, JsonObject body)
    {
        var response = await context.Api.SendAsync(HttpMethod.Post, member, request.Action, body, RequestTimeout);
        var isUnsupported =
            response.Status == 501
            && response.Text.Contains("Server does not support this operation", StringComparison.Ordinal);
        return isUnsupported
            ? await context.Api.SendAsync(HttpMethod.Post, member, "failover", body, RequestTimeout)
            : response;
    }

    private string DescribeRefusal(MemberReply refused)
    {
        var outcome = refused.Text.Contains("status unknown", StringComparison.Ordinal) ? "result unknown" : "failed";
        return $"{CapitalizedAction} {outcome}, details: {refused.Status}, {refused.Text}";
    }

    private async Task WriteFailoverKeyAsync()
    {
        // The message uses patronictl's wording.
        var timestamp = context.FormatCurrentTime(TimestampDigits);
        context.Terminal.WriteLine($"{timestamp} Could not {request.Action} using Patroni api, falling back to DCS");
        var value = FailoverRecord.Write(
            request.Leader?.Name ?? NodeName.None,
            new NodeName(request.Candidate ?? ""),
            request.ScheduledAt,
            request.AllowSlotLoss,
            request.Site,
            request.AllowDataLoss
        );
        await context.Dcs.WriteOrFailAsync(DcsRecord.Failover, value, expected: null, $"the {request.Action} request");

        // patronictl exits at once. haagentctl waits, so that exit code 0 means that the leader has changed.
        if (request.ScheduledAt is null && !context.IsPatronictl)
        {
            await WaitForNewLeaderAsync();
        }

        MemberTable.Print(context, _cluster);
    }

    /// <summary>Polls the DCS, because no member reports the result of a request that was written there.</summary>
    private async Task WaitForNewLeaderAsync()
    {
        var previous = _cluster.LeaderName;
        for (var waited = TimeSpan.Zero; waited < RequestTimeout; waited += PollInterval)
        {
            await context.SleepAsync(PollInterval);
            _cluster = await context.Dcs.ReadAsync();
            if (request.Successors.Contains(_cluster.LeaderName))
            {
                return;
            }

            if (!_cluster.IsUnlocked && _cluster.LeaderName != previous && !_cluster.Failover.IsPresent)
            {
                context.MarkFailed(
                    $"The {request.Action} has not taken place: {_cluster.LeaderName} was elected instead. The events command shows why."
                );
                return;
            }
        }

        context.MarkFailed(
            $"The {request.Action} has not taken place yet. Check with the list command before you try again."
        );
    }
}
