using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Core.Cluster;
using HaAgent.Core.Cluster.Records;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Members;
using HaAgent.Ctl.Output;
using HaAgent.Ctl.Rest;
using HaAgent.Ctl.Store;

namespace HaAgent.Ctl.Commands;

/// <summary>The steps that the <c>switchover</c> and <c>failover</c> commands share.</summary>
internal sealed class RoleChange : IAsyncDisposable
{
    public static readonly OptionSpec CandidateOption = new(
        ["--candidate"],
        OptionKind.Text,
        "Name of the member to promote.",
        "NAME"
    );

    /// <summary>The number of fractional digits in the timestamps that <c>patronictl</c> prints here.</summary>
    private const int TimestampDigits = 5;

    private readonly IClusterStore _store;
    private readonly string _action;

    private RoleChange(CtlContext context, string action, string name, IClusterStore dcs, ClusterState cluster)
    {
        Ctl = context;
        Name = name;
        Cluster = cluster;
        Config = ClusterConfig.Of(cluster);
        _store = dcs;
        _action = action;
    }

    public CtlContext Ctl { get; }
    public string Name { get; }
    public ClusterState Cluster { get; }
    public ClusterConfig Config { get; }

    /// <summary>Whether the operator accepts a candidate that lacks copies of the permanent logical slots.</summary>
    public bool AllowSlotLoss { get; set; }

    /// <summary>Reads the cluster from the DCS and prints the member table.</summary>
    /// <param name="action"><c>switchover</c> or <c>failover</c>.</param>
    public static async Task<RoleChange> BeginAsync(
        CtlContext context,
        string action,
        ParsedArguments args,
        CancellationToken cancellationToken
    )
    {
        var name = context.ClusterOrScope(args.One(CommonOptions.OptionalCluster));
        var dcs = context.Open(name);
        try
        {
            var cluster = await dcs.ReadAsync(cancellationToken);
            context.Terminal.Line("Current cluster topology");
            context.Terminal.Out.Write(MemberTable.Render(cluster, name));
            return new RoleChange(context, action, name, dcs, cluster);
        }
        catch
        {
            await dcs.DisposeAsync();
            throw;
        }
    }

    /// <summary>Returns the candidate, prompting for it if necessary, or null if the operator named none.</summary>
    /// <exception cref="CtlException">No member is eligible.</exception>
    public async Task<string?> CandidateAsync(string? given, bool force, CancellationToken cancellationToken)
    {
        var candidates = Candidates();
        if (candidates.Length == 0)
        {
            throw new CtlException($"No candidates found to {_action} to");
        }

        if (given is null && !force)
        {
            var names = string.Join(", ", candidates.Select(name => $"'{name}'"));
            given = await Ctl.Prompts.AskAsync($"Candidate [{names}]", whenEmpty: "", cancellationToken);
        }

        return string.IsNullOrEmpty(given) ? null : given;
    }

    /// <summary>Verifies that the member is an eligible candidate.</summary>
    /// <exception cref="CtlException">The member is unknown, ineligible or already the leader.</exception>
    public void CheckCandidate(string candidate)
    {
        if (!Candidates().Contains(candidate))
        {
            throw new CtlException(
                candidate == Cluster.LeaderName.Value
                    ? $"Member {candidate} is already the leader of cluster {Name}"
                    : $"Member {candidate} does not exist in cluster {Name} or is tagged as nofailover"
            );
        }
    }

    /// <summary>
    /// Verifies that no permanent logical slot would be lost. An HaAgent leader checks this too, but a Patroni leader
    /// does not.
    /// </summary>
    /// <param name="candidate">Null if the operator named no candidate.</param>
    /// <exception cref="CtlException">A permanent logical slot would be lost.</exception>
    public void CheckSlots(string? candidate)
    {
        if (AllowSlotLoss || Config.Settings is not { } settings)
        {
            return;
        }

        var names = (candidate is null ? Candidates() : [candidate]).Select(name => new NodeName(name));
        if (RequiredSlots.Published(Cluster, settings).WhyRefused([.. names]) is { } why)
        {
            throw new CtlException(why);
        }
    }

    /// <summary>Asks the operator for confirmation.</summary>
    /// <exception cref="CtlException">The operator declined.</exception>
    public async Task ConfirmAsync(DateTimeOffset? at, CancellationToken cancellationToken)
    {
        var what = at is { } time
            ? $"schedule {_action} of cluster {Name} at {IsoTime.Text(time)}"
            : $"{_action} cluster {Name}";
        var demoting = Cluster.LeaderName.IsNobody ? "" : $", demoting current leader {Cluster.LeaderName}";
        if (!await Ctl.Prompts.ConfirmAsync($"Are you sure you want to {what}{demoting}?", cancellationToken))
        {
            throw new CtlException(at is null ? $"Aborting {_action}" : $"Aborting scheduled {_action}");
        }
    }

    /// <summary>
    /// Sends the request to the leader, or to the candidate if there is no leader. If that member is unreachable, the
    /// request is written to the DCS instead.
    /// </summary>
    /// <param name="leader">The current leader for a switchover; null for a failover.</param>
    public async Task AskAsync(
        Member? leader,
        string? candidate,
        DateTimeOffset? at,
        CancellationToken cancellationToken
    )
    {
        var body = BuildRequestBody(leader, candidate, at);
        var member = Cluster.LeaderMember
            ?? Cluster.Find(new NodeName(candidate ?? ""))
            ?? throw new CtlException("This cluster has no leader");
        switch (await PostAsync(member, body, cancellationToken))
        {
            case ApiAnswer.Responded { Code: 200 or 202 } accepted:
                Ctl.Terminal.Line($"{Ctl.Timestamp(TimestampDigits)} {accepted.Body}");
                Print(await _store.ReadAsync(cancellationToken));
                break;
            case ApiAnswer.Responded refused:
                Ctl.Terminal.Line(DescribeRefusal(refused));
                break;
            case ApiAnswer.TimedOut timedOut:
                // The member may be executing the request. A second request through the DCS could undo its result.
                throw new CtlException(
                    $"{Capitalized} result unknown, {member.Name} gave {timedOut.Why}: see the list command."
                );
            case ApiAnswer.Unreachable(var reason):
                Ctl.Log.Warning($"Member {member.Name} is not accessible: {reason}");
                await FallBackAsync(leader, candidate, at, cancellationToken);
                break;
        }
    }

    public ValueTask DisposeAsync() => _store.DisposeAsync();

    private string Capitalized => char.ToUpperInvariant(_action[0]) + _action[1..];

    /// <summary>
    /// A member waits up to twice <c>loop_wait</c> (at least 20 s) for the result before it responds. The client waits
    /// 30 s longer.
    /// </summary>
    private TimeSpan Patience => TimeSpan.FromSeconds((2 * Math.Max(10, Config.LoopWaitSeconds)) + 30);

    private JsonObject BuildRequestBody(Member? leader, string? candidate, DateTimeOffset? at)
    {
        var body = new JsonObject { ["candidate"] = candidate };
        if (leader is not null)
        {
            body["leader"] = leader.Name.Value;
        }

        if (at is { } time)
        {
            body["scheduled_at"] = IsoTime.Text(time);
        }

        if (AllowSlotLoss)
        {
            body[FailoverRecordWriter.AllowSlotLoss] = true;
        }

        return body;
    }

    /// <summary>Posts the request, and retries at <c>/failover</c> if an old Patroni lacks the endpoint.</summary>
    private async Task<ApiAnswer> PostAsync(Member member, JsonObject body, CancellationToken cancellationToken)
    {
        var response = await Ctl.Api.SendAsync(HttpMethod.Post, member, _action, body, Patience, cancellationToken);
        var isUnsupported =
            response is ApiAnswer.Responded { Code: 501 } refused
            && refused.Body.Contains("Server does not support this operation", StringComparison.Ordinal);
        return isUnsupported
            ? await Ctl.Api.SendAsync(HttpMethod.Post, member, "failover", body, Patience, cancellationToken)
            : response;
    }

    private string DescribeRefusal(ApiAnswer.Responded refused)
    {
        var outcome = refused.Body.Contains("status unknown", StringComparison.Ordinal) ? "result unknown" : "failed";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{Capitalized} {outcome}, details: {refused.Code}, {refused.Body}"
        );
    }

    private string[] Candidates() =>
        [
            .. Cluster
                .Members.Where(member =>
                    member.Name != Cluster.LeaderName && !member.Tags.NoFailover && member.Tags.FailoverPriority > 0
                )
                .Select(member => member.Name.Value)
                .Order(StringComparer.Ordinal),
        ];

    private async Task FallBackAsync(
        Member? leader,
        string? candidate,
        DateTimeOffset? at,
        CancellationToken cancellationToken
    )
    {
        var timestamp = Ctl.Timestamp(TimestampDigits);
        Ctl.Terminal.Line($"{timestamp} Could not {_action} using Patroni api, falling back to DCS");
        var request = FailoverRecordWriter.Write(
            leader?.Name ?? NodeName.Nobody,
            new NodeName(candidate ?? ""),
            at,
            AllowSlotLoss
        );
        if (await _store.WriteFailoverAsync(request, cancellationToken) != WriteOutcome.Written)
        {
            throw new CtlException(
                $"The DCS did not confirm the {_action} request: see the list command, then try again."
            );
        }

        Print(Cluster);
    }

    private void Print(ClusterState cluster) => Ctl.Terminal.Out.Write(MemberTable.Render(cluster, Name));
}
