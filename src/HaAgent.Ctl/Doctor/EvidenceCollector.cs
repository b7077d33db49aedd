using System.Collections.Immutable;
using HaAgent.Client.Requests;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Doctor;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.Doctor.Gathering;

/// <summary>Queries the DCS and all members in parallel. A failure becomes a part of the evidence.</summary>
internal sealed class EvidenceCollector(CtlContext context, string scope)
{
    private const string AddressAdvice = "Check the member's host and agent, and the network from this host.";

    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(5);

    /// <summary>A member may have to finish the measurements for another client first.</summary>
    private static readonly TimeSpan ActionTimeout = TimeSpan.FromSeconds(16);

    /// <exception cref="CtlException">The cluster does not exist.</exception>
    /// <exception cref="ConfigurationException">The configuration of <c>haagentctl</c> is invalid.</exception>
    public async Task<ClusterEvidence> CollectAsync()
    {
        _ = context.Api; // Invalid TLS settings must end the command before any request is in progress.
        var survey = context.Dcs.SurveyAsync();
        var (cluster, error) = await TryReadAsync();
        if (cluster is { Members.IsEmpty: true, Initialize: null, Config: null, Leader: null })
        {
            await survey;
            throw new CtlException(
                $"The cluster {scope} does not exist in {context.Dcs.Name}. Check its name and the namespace."
            );
        }

        var examination = cluster is null ? ExamineWithoutDcsAsync() : ExamineAsync(cluster.Members);
        var reports = cluster is null ? null : await MemberSurvey.CollectAsync(context, cluster);
        var members = await examination;
        var later = cluster is null ? null : (await TryReadAsync()).Cluster;
        var hasLeaderChanged = later is not null && later.LeaderName != cluster?.LeaderName;
        return new(context.Clock.GetUtcNow(), context.Dcs.Name, await survey, cluster, error, members, hasLeaderChanged)
        {
            Survey = reports,
        };
    }

    /// <summary>Requests a document from a member.</summary>
    /// <returns>A reply whose text is the document if the status is 200, and otherwise the problem.</returns>
    public async Task<MemberReply> RequestAsync(HttpMethod method, Member member, string path)
    {
        try
        {
            var timeout = method == HttpMethod.Get ? StatusTimeout : ActionTimeout;
            var reply = await context.Api.SendAsync(method, member, path, body: null, timeout);
            return reply.Status switch
            {
                null or 200 => reply,
                401 or 403 => reply with { Text = $"access is denied ({PrintableText.Excerpt(reply.Text)})" },
                _ => reply with { Text = $"HTTP status {reply.Status} ({PrintableText.Excerpt(reply.Text)})" },
            };
        }
        catch (ConfigurationException e)
        {
            return new(Status: null, $"the REST API credentials are unusable ({e.Message})");
        }
    }

    private async Task<(ClusterState? Cluster, string? Error)> TryReadAsync()
    {
        try
        {
            return (await context.Dcs.ReadAsync(), null);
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
        var response = await RequestAsync(HttpMethod.Get, member, "patroni");
        var evidence = new MemberEvidence(
            member,
            response.Status == 200 ? MemberReport.Parse(NodeName.None, response.Text) : null
        );
        if (evidence.Status?.Document.GetText("patroni", "scope") is not { } reportedScope)
        {
            var reason = response.Status != 200 ? response.Text : "the response is not a status document";
            return evidence with { Status = null, Gap = ($"the agent does not respond: {reason}", AddressAdvice) };
        }

        // Patroni has reported its name only since version 3.2.
        var reportedName = evidence.Status?.Document.GetText("patroni", "name") ?? evidence.Name;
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
        var response = await RequestAsync(HttpMethod.Post, evidence.Record, DiagnosisReply.Path);
        var receivedAt = context.Clock.GetUtcNow();
        if (response.Status != 200)
        {
            const string Advice =
                "Run haagentctl with the REST API's credentials, from a host that restapi.allowlist admits.";
            var isDenied = response.Status is 401 or 403;
            return evidence with
            {
                IsAccessDenied = isDenied,
                Gap = (response.Text, isDenied ? Advice : "See the member's log, and run haagentctl doctor again."),
            };
        }

        return JsonInput.Deserialize(response.Text, DoctorJson.Default.DiagnosisReply) is { } reply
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
