using System.Collections.Immutable;
using HaAgent.Ctl.DcsAccess;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Ctl.Rest;
using HaAgent.Model.Cluster;
using HaAgent.Model.Doctor;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.Doctor.Gathering;

/// <summary>Queries the DCS and all members in parallel. A failure becomes a part of the evidence.</summary>
internal sealed class EvidenceCollector(CtlContext context, string scope, CancellationToken cancellationToken)
{
    public const string AccessDenied = "access is denied";

    private const string AddressAdvice = "Check the member's host and agent, and the network from this host.";

    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(5);

    /// <summary>A member may have to finish the measurements for another client first.</summary>
    private static readonly TimeSpan ActionTimeout = TimeSpan.FromSeconds(16);

    /// <exception cref="CtlException">The cluster does not exist.</exception>
    /// <exception cref="ConfigurationException">The configuration of <c>haagentctl</c> is invalid.</exception>
    public async Task<ClusterEvidence> CollectAsync()
    {
        await using var dcs = context.OpenDcs(scope);
        _ = context.Api; // Invalid TLS settings must end the command before any request is in progress.
        var survey = dcs.SurveyAsync(cancellationToken);
        var (cluster, error) = await TryReadAsync(dcs);
        if (cluster is { Members.IsEmpty: true, Initialize: null, Config: null, Leader: null })
        {
            await survey;
            throw new CtlException(
                $"The cluster {scope} does not exist in {dcs.Name}. Check its name and the namespace."
            );
        }

        var examination = cluster is null ? ExamineWithoutDcsAsync() : ExamineAsync(cluster.Members);
        var reports = cluster is null ? null : await ClusterSurveyor.SurveyAsync(context, cluster, cancellationToken);
        var members = await examination;
        var later = cluster is null ? null : (await TryReadAsync(dcs)).Cluster;
        var hasLeaderChanged = later is not null && later.LeaderName != cluster?.LeaderName;
        return new(context.Clock.GetUtcNow(), dcs.Name, await survey, cluster, error, members, hasLeaderChanged)
        {
            Survey = reports,
        };
    }

    /// <summary>Requests a document from a member.</summary>
    /// <returns>The body of a response with status 200, or else the reason why there is none.</returns>
    public async Task<(string? Body, string Error)> RequestAsync(HttpMethod method, Member member, string path)
    {
        try
        {
            var timeout = method == HttpMethod.Get ? StatusTimeout : ActionTimeout;
            return await context.Api.SendAsync(method, member, path, body: null, timeout, cancellationToken) switch
            {
                MemberApiResult.Responded(200, var body) => (body, ""),
                MemberApiResult.Responded(401 or 403, var body) => (
                    null,
                    $"{AccessDenied} ({PrintableText.Excerpt(body)})"
                ),
                MemberApiResult.Responded(501, _) => (null, "this version of the agent does not support the request"),
                MemberApiResult.Responded(var code, var body) => (
                    null,
                    $"HTTP status {code} ({PrintableText.Excerpt(body)})"
                ),
                MemberApiResult.Unreachable(var reason) => (null, reason),
                MemberApiResult.NoResponse(var reason) => (null, reason),
                _ => throw new System.Diagnostics.UnreachableException(),
            };
        }
        catch (ConfigurationException e)
        {
            return (null, $"the REST API credentials are unusable ({e.Message})");
        }
    }

    private async Task<(ClusterState? Cluster, string? Error)> TryReadAsync(ClusterDcs dcs)
    {
        try
        {
            return (await dcs.ReadAsync(cancellationToken), null);
        }
        catch (CtlException e)
        {
            return (null, e.Message);
        }
    }

    /// <summary>Asks the agent of the configuration file, and then the members that this agent last knew.</summary>
    private async Task<ImmutableArray<MemberEvidence>> ExamineWithoutDcsAsync()
    {
        if (
            context.Settings.Scope != scope
            || context.Settings.FindLocalApiUrl() is not { } url
            || ValueParsers.GetText(context.Settings.Configuration["name"]) is not { } name
        )
        {
            return [];
        }

        var local = await ExamineAsync(new Member { Name = new NodeName(name), ApiUrl = url });
        var peers = local.Diagnosis?.Node.Peers ?? [];
        return
        [
            local,
            .. await ExamineAsync(peers.Select(peer => new Member { Name = new(peer.Name), ApiUrl = peer.ApiUrl })),
        ];
    }

    private async Task<ImmutableArray<MemberEvidence>> ExamineAsync(IEnumerable<Member> members) =>
        [.. await Task.WhenAll(members.Select(ExamineAsync))];

    private async Task<MemberEvidence> ExamineAsync(Member member)
    {
        var (body, error) = await RequestAsync(HttpMethod.Get, member, "patroni");
        var evidence = new MemberEvidence(member, body is null ? null : LenientJson.ParseObject(body));
        if (evidence.GetText("patroni", "scope") is not { } reportedScope)
        {
            var reason = body is null ? error : "the response is not a status document";
            return evidence with { Status = null, Gap = ($"the agent does not respond: {reason}", AddressAdvice) };
        }

        // Patroni has reported its name only since version 3.2.
        var reportedName = evidence.GetText("patroni", "name") ?? evidence.Name;
        if ((reportedScope.Trim('/'), reportedName) != (scope.Trim('/'), evidence.Name))
        {
            var reason = $"{member.ApiUrl} leads to the member {reportedName} of the cluster {reportedScope}";
            return evidence with { Status = null, Gap = (reason, "Correct restapi.connect_address on the member.") };
        }

        return evidence.RunsHaAgent
            ? await DiagnoseAsync(evidence)
            : evidence with
            {
                Gap = ("the member runs Patroni", "Check this member by hand, or migrate it to HaAgent."),
            };
    }

    private async Task<MemberEvidence> DiagnoseAsync(MemberEvidence evidence)
    {
        var sentAt = context.Clock.GetUtcNow();
        var (body, error) = await RequestAsync(HttpMethod.Post, evidence.Record, DiagnosisReply.Path);
        var receivedAt = context.Clock.GetUtcNow();
        if (body is null)
        {
            const string Advice =
                "Run haagentctl with the REST API's credentials, from a host that restapi.allowlist admits.";
            var isDenied = error.StartsWith(AccessDenied, StringComparison.Ordinal);
            return evidence with
            {
                Gap = (error, isDenied ? Advice : "See the member's log, and run haagentctl doctor again."),
            };
        }

        return TypedJson.Parse(body, DoctorJson.Default.DiagnosisReply) is { } reply
            ? evidence with
            {
                Diagnosis = reply,
                ClockOffset = new(reply.SentAt - receivedAt, reply.ReceivedAt - sentAt),
            }
            : evidence with
            {
                Gap = ("the member's diagnosis is unreadable", "Use the same version of haagentctl and the agent."),
            };
    }
}
