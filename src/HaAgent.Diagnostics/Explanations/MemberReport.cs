using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.State.Election;
using HaAgent.Model.Diagnosis;
using HaAgent.Model.Findings;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Explanations;

/// <summary>A member's response to <c>GET /why</c> or <c>GET /patroni</c>, or the reason why there is none.</summary>
/// <param name="Response">The member's status as a candidate in an election would parse it.</param>
public sealed record MemberReport(NodeName Name, PeerResponse Response)
{
    /// <summary>How long to wait for a member. An election waits equally long.</summary>
    public static readonly TimeSpan Timeout = Candidates.PollTimeout;

    /// <summary>The JSON key of <see cref="Findings"/>.</summary>
    public const string FindingsKey = "findings";

    /// <summary>The JSON key of <see cref="Readings"/>.</summary>
    public const string ReadingsKey = "readings";

    private const int MaxTextLength = 1000;

    /// <summary>Why the member gave no usable response; null if it gave one.</summary>
    public string? Error { get; init; }

    /// <summary>Whether the response has no <c>haagent</c> object.</summary>
    public bool IsPatroni { get; init; }

    /// <summary>The member's role. Like the following texts, it is printable, and null if it is not reported.</summary>
    public string? Role { get; init; }

    /// <summary>The state of PostgreSQL, such as <c>running</c>.</summary>
    public string? State { get; init; }

    /// <summary>The ID of the rule that made the member's last decision.</summary>
    public string? Rule { get; init; }

    /// <summary>The reason for that decision.</summary>
    public string? Reason { get; init; }

    /// <summary>A problem that needs the operator's attention.</summary>
    public string? Problem { get; init; }

    /// <summary>The results of the member's own checks; null if it has reported none that can be read.</summary>
    public IReadOnlyList<Finding>? Findings { get; init; }

    /// <summary>What the member's own checks have observed.</summary>
    public MemberReadings Readings { get; init; } = MemberReadings.None;

    /// <summary>How long ago the response may have been sent, on the reader's clock.</summary>
    public TimeSpan Age { get; private init; }

    /// <summary>Null if the member runs Patroni, or if its HA loop has not started yet.</summary>
    public LocalKnowledge? Knowledge { get; init; }

    /// <summary>The API URL of each member that this member last saw in the DCS, by member name.</summary>
    public IReadOnlyDictionary<string, string> KnownMembers =>
        Knowledge?.Members ?? ImmutableDictionary<string, string>.Empty;

    /// <summary>The whole body, for <see cref="JsonFields"/>. Its texts are not printable yet.</summary>
    public JsonElement Document { get; init; }

    /// <summary>The name of the responding agent's cluster; null if it is not reported.</summary>
    public string? Scope => Document.GetText("patroni", "scope");

    /// <summary>The state of a standby's replication, such as <c>streaming</c>; null if it is not reported.</summary>
    public string? ReplicationState => ReadText(Document, "replication_state");

    /// <summary>The application names of the standbys that stream from this member.</summary>
    public IEnumerable<string?> Standbys =>
        Document.GetItems("replication").Select(sender => sender.GetText("application_name"));

    /// <summary>Whether a connected standby confirms this member's commits.</summary>
    public bool HasSynchronousStandby =>
        Document.GetItems("replication").Any(sender => sender.GetText("sync_state") is "sync" or "quorum");

    /// <summary>The version of PostgreSQL, such as <c>16.4</c> or <c>9.6.24</c>; null if it is not reported.</summary>
    public string? ServerVersion =>
        Document.GetInteger("server_version") switch
        {
            // The format is that of server_version_num, which has had two parts instead of three since PostgreSQL 10.
            >= 100000 and var number => $"{number / 10000}.{number % 10000}",
            > 0 and var number => $"{number / 10000}.{number / 100 % 100}.{number % 100}",
            _ => null,
        };

    /// <summary>The WAL positions and what else an election reads; null if the member reports no position.</summary>
    public PeerResponse.Answered? Answer => Response as PeerResponse.Answered;

    public bool RunsPrimary => State == "running" && Answer?.InRecovery == false;

    public MemberReport AgedBy(TimeSpan time) => this with { Age = Age + time, Readings = Readings.AgedBy(time) };

    public bool BelongsTo(string scope) => Scope?.Trim('/') == scope.Trim('/');

    public static MemberReport Unreachable(NodeName name, string error) =>
        new(name, new PeerResponse.Unreachable(PeerFailure.TimedOut)) { Error = error };

    /// <summary>Converts the outcome of <c>GET /why</c>, to which Patroni responds with its status document.</summary>
    /// <param name="status">The HTTP status code; null if no response arrived.</param>
    /// <param name="text">The body, or the reason why no response arrived.</param>
    public static MemberReport FromReply(NodeName name, int? status, string text) =>
        status is null ? Unreachable(name, text) : Parse(name, text);

    /// <summary>Parses a response with any status code. An unusable body yields a report with an error.</summary>
    /// <param name="name">The expected member, or <see cref="NodeName.None"/> to take the name from the body.</param>
    public static MemberReport Parse(NodeName name, string body)
    {
        var root = JsonInput.Parse(body);
        if (ReadText(root, "state") is not { } state)
        {
            return Unreachable(name, "the response is not a status document") with { Document = root };
        }

        var reportedName = ReadText(root.GetField("patroni"), "name");
        if (!name.IsNone && reportedName is not null && reportedName != name.Value)
        {
            return Unreachable(name, $"the member {reportedName} responds at its address");
        }

        var extension = root.GetField("haagent");
        return new MemberReport(
            new(reportedName ?? name.ToString()),
            PeerStatusParser.Parse(Encoding.UTF8.GetBytes(body))
        )
        {
            Document = root,
            IsPatroni = !extension.IsObject(),
            Role = ReadText(root, "role"),
            State = state,
            Rule = ReadText(extension, "rule"),
            Reason = ReadText(extension, "reason"),
            Problem = ReadText(extension, "problem"),
            Knowledge = ReadKnowledge(root.GetField(LocalKnowledge.Key)),
            Findings = JsonInput.Deserialize(root.GetField(FindingsKey).ToString(), DoctorJson.Default.FindingArray),
            Readings = JsonInput.Deserialize(root.GetField(ReadingsKey).ToString(), DoctorJson.Default.MemberReadings)
                ?? MemberReadings.None,
        };
    }

    private static LocalKnowledge? ReadKnowledge(JsonElement section)
    {
        if (section.ValueKind != JsonValueKind.Object)
        {
            return null;
        }

        // The serializer does not check the values of a dictionary for null.
        var knowledge = JsonInput.Deserialize(section.GetRawText(), ExplanationJson.Default.LocalKnowledge);
        return
            knowledge is { FailedConditions.IsDefault: false } && knowledge.Members.Values.All(url => url is not null)
            ? knowledge
            : null;
    }

    private static string? ReadText(JsonElement parent, string name) =>
        parent.GetText(name) is { } text ? PrintableText.Excerpt(text, MaxTextLength) : null;
}
