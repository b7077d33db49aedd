using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Core.Rules.Slots;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.DcsAccess;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Events;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Ctl.Rest;
using HaAgent.Diagnostics.Events;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.Commands;

/// <summary>The steps that the <c>switchover</c> and <c>failover</c> commands share.</summary>
internal sealed class LeaderChange : IAsyncDisposable
{
    public static readonly OptionSpec CandidateOption = new(
        ["--candidate"],
        OptionKind.Text,
        "Name of the member to promote.",
        "NAME"
    );

    /// <summary>
    /// The number of fractional digits in the timestamps that <c>patronictl</c> prints for these commands.
    /// </summary>
    private const int TimestampDigits = 5;

    private static readonly TimeSpan SlotCopyTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan SlotCopyPollInterval = TimeSpan.FromMilliseconds(500);

    private readonly ClusterDcs _dcs;
    private readonly string _action;

    private LeaderChange(CtlContext context, string action, string name, ClusterDcs dcs, ClusterState cluster)
    {
        Context = context;
        ClusterName = name;
        Cluster = cluster;
        Config = ClusterConfig.From(cluster);
        _dcs = dcs;
        _action = action;
    }

    public CtlContext Context { get; }
    public string ClusterName { get; }
    public ClusterState Cluster { get; private set; }
    public ClusterConfig Config { get; }

    /// <summary>Whether the operator accepts a candidate that lacks copies of the permanent logical slots.</summary>
    public bool AllowSlotLoss { get; set; }

    /// <summary>Reads the cluster from the DCS and prints the member table.</summary>
    /// <param name="action"><c>switchover</c> or <c>failover</c>.</param>
    public static async Task<LeaderChange> BeginAsync(
        CtlContext context,
        string action,
        ParsedArguments args,
        CancellationToken cancellationToken
    )
    {
        var name = context.ResolveClusterName(args.GetFirst(CommonOptions.OptionalCluster));
        var dcs = context.OpenDcs(name);
        try
        {
            var cluster = await dcs.ReadAsync(cancellationToken);
            context.Terminal.WriteLine("Current cluster topology");
            context.Terminal.Out.Write(MemberTable.Render(cluster, name, useColor: context.UseColor));
            return new LeaderChange(context, action, name, dcs, cluster);
        }
        catch
        {
            await dcs.DisposeAsync();
            throw;
        }
    }

    /// <summary>
    /// Returns the given candidate name. If there is none and <paramref name="force"/> is false, prompts for one.
    /// Returns null if the operator named no candidate.
    /// </summary>
    /// <exception cref="CtlException">No member is eligible.</exception>
    public async Task<string?> GetCandidateAsync(string? given, bool force, CancellationToken cancellationToken)
    {
        var candidates = GetEligibleCandidates();
        if (candidates.Length == 0)
        {
            throw new CtlException($"No candidates found to {_action} to");
        }

        if (given is null && !force)
        {
            var names = string.Join(", ", candidates.Select(name => $"'{name}'"));
            given = await Context.Prompts.AskAsync($"Candidate [{names}]", defaultValue: "", cancellationToken);
        }

        return string.IsNullOrEmpty(given) ? null : given;
    }

    /// <summary>Verifies that the member is an eligible candidate.</summary>
    /// <exception cref="CtlException">The member is unknown, ineligible or already the leader.</exception>
    public void CheckCandidate(string candidate)
    {
        if (!GetEligibleCandidates().Contains(candidate))
        {
            throw new CtlException(
                candidate == Cluster.LeaderName.Value
                    ? $"Member {candidate} is already the leader of cluster {ClusterName}"
                    : $"Member {candidate} does not exist in cluster {ClusterName} or is tagged as nofailover"
            );
        }
    }

    /// <summary>
    /// Verifies that no permanent logical slot would be lost, unless <see cref="AllowSlotLoss"/> is set or the dynamic
    /// configuration is invalid. The client performs this check because Patroni, which the leader may be running, does
    /// not. Under an HaAgent leader it waits briefly, because the members verify their copies after each leader change.
    /// </summary>
    /// <param name="candidate">Null if the operator named no candidate.</param>
    /// <exception cref="CtlException">A permanent logical slot would be lost.</exception>
    public async Task CheckSlotsAsync(string? candidate, CancellationToken cancellationToken)
    {
        if (AllowSlotLoss || Config.Settings is not { } settings)
        {
            return;
        }

        var names = GetSuccessors(candidate);
        var remaining = Cluster.LeaderMember is { RunsHaAgent: true } ? SlotCopyTimeout : TimeSpan.Zero;
        while (RequiredSlots.FromStatus(Cluster, settings).CheckSwitchover(names) is { } problem)
        {
            if (remaining <= TimeSpan.Zero)
            {
                throw new CtlException(problem);
            }

            await Task.Delay(SlotCopyPollInterval, Context.Clock, cancellationToken);
            remaining -= SlotCopyPollInterval;
            Cluster = await _dcs.ReadAsync(cancellationToken);
        }
    }

    /// <summary>Warns of the replication slots that would be lost.</summary>
    /// <param name="candidate">Null if the operator named no candidate.</param>
    public void WarnOfSlotLoss(string? candidate)
    {
        if (
            Config.Settings is { } settings
            && SlotLoss.Describe(Cluster, settings, GetSuccessors(candidate)) is { } loss
        )
        {
            Context.Log.Warning($"With this {_action}, {loss}");
        }
    }

    /// <summary>Asks the operator for confirmation.</summary>
    /// <exception cref="CtlException">The operator declined.</exception>
    public async Task ConfirmAsync(DateTimeOffset? scheduledAt, CancellationToken cancellationToken)
    {
        var operation = scheduledAt is { } time
            ? $"schedule {_action} of cluster {ClusterName} at {IsoTime.Format(time)}"
            : $"{_action} cluster {ClusterName}";
        var demoting = Cluster.LeaderName.IsNone ? "" : $", demoting current leader {Cluster.LeaderName}";
        if (!await Context.Prompts.ConfirmAsync($"Are you sure you want to {operation}{demoting}?", cancellationToken))
        {
            throw new CtlException(scheduledAt is null ? $"Aborting {_action}" : $"Aborting scheduled {_action}");
        }
    }

    /// <summary>
    /// Sends the request to the leader, or to the candidate if there is no leader. If that member is unreachable, the
    /// request is written to the DCS instead.
    /// </summary>
    /// <param name="leader">The current leader for a switchover; null for a failover.</param>
    public async Task SubmitAsync(
        Member? leader,
        string? candidate,
        DateTimeOffset? scheduledAt,
        CancellationToken cancellationToken
    )
    {
        var body = BuildRequestBody(leader, candidate, scheduledAt);
        var member = Cluster.LeaderMember
            ?? Cluster.FindMember(new NodeName(candidate ?? ""))
            ?? throw new CtlException("This cluster has no leader");
        if (!member.RunsHaAgent)
        {
            await AnnounceAsync(cancellationToken);
        }

        switch (await PostAsync(member, body, cancellationToken))
        {
            case MemberApiResult.Responded { StatusCode: 200 or 202 } accepted:
                Context.Terminal.WriteLine($"{Context.FormatCurrentTime(TimestampDigits)} {accepted.Body}");
                PrintMembers(await _dcs.ReadAsync(cancellationToken));
                break;
            case MemberApiResult.Responded refused:
                Context.Terminal.WriteLine(DescribeRefusal(refused));
                await BlockerReport.PrintQueriesAsync(Context, Cluster, refused.Body, cancellationToken);
                break;
            case MemberApiResult.NoResponse(var reason):
                // The member may still be executing the request. Do not fall back to the DCS, because a second request
                // could undo the result of the first.
                throw new CtlException(
                    $"{CapitalizedAction} result unknown, {member.Name} did not respond ({reason}). Check with the list command before you try again."
                );
            case MemberApiResult.Unreachable(var reason):
                Context.Log.Warning($"Member {member.Name} is not accessible: {reason}");
                await (member.RunsHaAgent ? AnnounceAsync(cancellationToken) : Task.CompletedTask);
                await WriteFailoverKeyAsync(leader, candidate, scheduledAt, cancellationToken);
                break;
        }
    }

    public ValueTask DisposeAsync() => _dcs.DisposeAsync();

    private string CapitalizedAction => char.ToUpperInvariant(_action[0]) + _action[1..];

    /// <summary>
    /// The timeout of the REST request. A member waits up to twice <c>loop_wait</c> (at least 20 s) for the leader
    /// change before responding, and this timeout is 30 s longer.
    /// </summary>
    private TimeSpan RequestTimeout => TimeSpan.FromSeconds((2 * Math.Max(10, Config.LoopWaitSeconds)) + 30);

    private Task AnnounceAsync(CancellationToken cancellationToken) =>
        ChangeAnnouncement.SendAsync(
            Context,
            Cluster,
            RequestSubjects.ForLeaderChange(Cluster.LeaderName),
            cancellationToken
        );

    private JsonObject BuildRequestBody(Member? leader, string? candidate, DateTimeOffset? scheduledAt)
    {
        var body = new JsonObject { ["candidate"] = candidate };
        if (leader is not null)
        {
            body["leader"] = leader.Name.Value;
        }

        if (scheduledAt is { } time)
        {
            body["scheduled_at"] = IsoTime.Format(time);
        }

        if (AllowSlotLoss)
        {
            body[FailoverRecord.AllowSlotLoss] = true;
        }

        return body;
    }

    /// <summary>
    /// Posts the request. If the member runs an old Patroni that lacks <c>/switchover</c>, posts the request to
    /// <c>/failover</c> instead.
    /// </summary>
    private async Task<MemberApiResult> PostAsync(Member member, JsonObject body, CancellationToken cancellationToken)
    {
        var response = await Context.Api.SendAsync(
            HttpMethod.Post,
            member,
            _action,
            body,
            RequestTimeout,
            cancellationToken
        );
        var isUnsupported =
            response is MemberApiResult.Responded { StatusCode: 501 } refused
            && refused.Body.Contains("Server does not support this operation", StringComparison.Ordinal);
        return isUnsupported
            ? await Context.Api.SendAsync(HttpMethod.Post, member, "failover", body, RequestTimeout, cancellationToken)
            : response;
    }

    private string DescribeRefusal(MemberApiResult.Responded refused)
    {
        var outcome = refused.Body.Contains("status unknown", StringComparison.Ordinal) ? "result unknown" : "failed";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{CapitalizedAction} {outcome}, details: {refused.StatusCode}, {refused.Body}"
        );
    }

    private NodeName[] GetSuccessors(string? candidate) =>
        [.. (candidate is null ? GetEligibleCandidates() : [candidate]).Select(name => new NodeName(name))];

    private string[] GetEligibleCandidates() =>
        [
            .. Cluster
                .Members.Where(member =>
                    member.Name != Cluster.LeaderName && !member.Tags.NoFailover && member.Tags.FailoverPriority > 0
                )
                .Select(member => member.Name.Value)
                .Order(StringComparer.Ordinal),
        ];

    private async Task WriteFailoverKeyAsync(
        Member? leader,
        string? candidate,
        DateTimeOffset? scheduledAt,
        CancellationToken cancellationToken
    )
    {
        // The message uses patronictl's wording.
        var timestamp = Context.FormatCurrentTime(TimestampDigits);
        Context.Terminal.WriteLine($"{timestamp} Could not {_action} using Patroni api, falling back to DCS");
        var request = FailoverRecord.Write(
            leader?.Name ?? NodeName.None,
            new NodeName(candidate ?? ""),
            scheduledAt,
            AllowSlotLoss
        );
        if (
            await _dcs.WriteAsync(DcsRecord.Failover, request, expected: null, cancellationToken)
            != WriteOutcome.Written
        )
        {
            throw new CtlException(
                $"The DCS did not confirm the {_action} request. Check with the list command, then try again."
            );
        }

        PrintMembers(Cluster);
    }

    private void PrintMembers(ClusterState cluster) =>
        Context.Terminal.Out.Write(MemberTable.Render(cluster, ClusterName, useColor: Context.UseColor));
}
