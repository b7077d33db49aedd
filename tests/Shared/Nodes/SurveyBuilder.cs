using HaAgent.Core.Node;
using HaAgent.Core.State.Election;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Shared.Nodes;

/// <summary>Builds surveys of the cluster of <see cref="Given"/>, in which a leads, and b and c stream.</summary>
internal static class SurveyBuilder
{
    public static ClusterSurvey Healthy(Given? given = null)
    {
        NodeView view = given ?? Given.Primary();
        var reports = view.Cluster!.Members.Select(member => new MemberReport(
            member.Name,
            new PeerResponse.Answered(
                !member.HasPrimaryRole,
                Given.DefaultLsn,
                new(1),
                Tags.None,
                false,
                PostgresState.Running
            )
            {
                IsStreaming = !member.HasPrimaryRole,
                Replayed = member.HasPrimaryRole ? Lsn.Unknown : Given.DefaultLsn,
            }
        )
        {
            State = "running",
            Findings = [],
        });
        return new ClusterSurvey(view.Scope, view.Cluster, view.Settings, [.. reports]);
    }

    public static ClusterSurvey WithReport(
        this ClusterSurvey survey,
        string name,
        Func<MemberReport, MemberReport> change
    ) =>
        survey with
        {
            Reports = [.. survey.Reports.Select(report => report.Name.Value == name ? change(report) : report)],
        };

    public static ClusterSurvey WithAnswer(
        this ClusterSurvey survey,
        string name,
        Func<PeerResponse.Answered, PeerResponse.Answered> change
    ) => survey.WithReport(name, report => report with { Response = change(report.Answer!) });

    /// <param name="bytes">The distance to the leader; negative for a member that is ahead.</param>
    public static ClusterSurvey Behind(this ClusterSurvey survey, string name, long bytes)
    {
        var position = new Lsn((ulong)((long)Given.DefaultLsn.Value - bytes));
        return survey.WithAnswer(name, answer => answer with { Position = position, Replayed = position });
    }

    public static ClusterSurvey WithTags(this ClusterSurvey survey, string name, Tags tags) =>
        survey
            .WithMember(name, member => member with { Tags = tags })
            .WithAnswer(name, answer => answer with { Tags = tags });

    public static ClusterSurvey WithMember(this ClusterSurvey survey, string name, Func<Member, Member> change) =>
        survey with
        {
            Cluster = survey.Cluster with
            {
                Members =
                [
                    .. survey.Cluster.Members.Select(member => member.Name.Value == name ? change(member) : member),
                ],
            },
        };

    /// <param name="voters">For each DCS server, its host and its health (+ or -). A question mark is unknown.</param>
    public static ClusterSurvey WithVoters(this ClusterSurvey survey, string reporter, string voters)
    {
        var servers = voters
            .Split(' ')
            .Select(
                (text, index) =>
                    new DcsVoter(
                        $"dcs{index}",
                        text[1] == '?' ? null : text[1] == '+',
                        text[0] == '?' ? null : [text[..1]]
                    )
            );
        return survey.WithReport(reporter, report =>
            report with
            {
                Readings = report.Readings with { DcsVoters = [.. servers] },
            }
        );
    }

    public static ClusterSurvey OnSeparateHosts(this ClusterSurvey survey) =>
        survey.Cluster.Members.Aggregate(survey, (all, member) => all.OnHost(member.Name.Value, $"host-{member.Name}"));

    public static ClusterSurvey OnHost(this ClusterSurvey survey, string name, string host) =>
        survey.WithMember(name, member => member with { ConnUrl = $"postgres://{host}:5432/postgres" });

    public static ClusterSurvey Down(this ClusterSurvey survey, string name) =>
        survey.WithReport(name, report => MemberReport.Unreachable(report.Name, "Connection refused"));

    public static ClusterSurvey WithoutLeader(this ClusterSurvey survey) =>
        survey with
        {
            Cluster = ElectionForecast.WithLeaderLost(survey.Cluster),
        };

    /// <summary>Adds what the agent with the given view would report about itself.</summary>
    public static ClusterSurvey WithKnowledgeOf(this ClusterSurvey survey, NodeView view) =>
        survey.WithReport(view.Self.Value, report =>
            report with
            {
                Knowledge = LocalKnowledge.From(view, isLoopStalled: false),
            }
        );
}
