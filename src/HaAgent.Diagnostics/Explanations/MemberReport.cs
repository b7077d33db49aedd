using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.State.Election;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Explanations;

/// <summary>A member's response to <c>GET /why</c> or <c>GET /patroni</c>, or the reason why there is none.</summary>
/// <param name="Response">The member's status as a candidate in an election would parse it.</param>
public sealed record MemberReport(NodeName Name, PeerResponse Response)
{
    /// <summary>How long to wait for a member. An election waits equally long.</summary>
    public static readonly TimeSpan Timeout = Candidates.PollTimeout;

    private const int MaxTextLength = 1000;

    /// <summary>Why the member gave no usable response; null if it gave one.</summary>
    public string? Error { get; init; }

    /// <summary>Whether the response has no <c>haagent</c> object.</summary>
    public bool IsPatroni { get; init; }

    /// <summary>The texts of the status document, made printable. Each is null if the document lacks it.</summary>
    public string? Role { get; init; }
    public string? State { get; init; }
    public string? Rule { get; init; }
    public string? Reason { get; init; }
    public string? Problem { get; init; }

    /// <summary>Null if the member runs Patroni or an older agent, or if its HA loop has not started yet.</summary>
    public LocalKnowledge? Knowledge { get; init; }

    /// <summary>The API URL of each member that this member last saw in the DCS, by member name.</summary>
    public IReadOnlyDictionary<string, string> KnownMembers =>
        Knowledge?.Members ?? ImmutableDictionary<string, string>.Empty;

    internal PeerResponse.Answered? Answer => Response as PeerResponse.Answered;

    public static MemberReport Unreachable(NodeName name, string error) =>
        new(name, new PeerResponse.Unreachable(PeerFailure.TimedOut)) { Error = error };

    /// <summary>Parses a response with any status code. An unusable body yields a report with an error.</summary>
    /// <param name="name">The expected member, or <see cref="NodeName.None"/> to take the name from the body.</param>
    public static MemberReport Parse(NodeName name, string body)
    {
        if (!JsonInput.TryParse(body, out var root, out _) || ReadText(root, "state") is not { } state)
        {
            return Unreachable(name, "the response is not a status document");
        }

        var reportedName = ReadText(Find(root, "patroni"), "name");
        if (!name.IsNone && reportedName is not null && reportedName != name.Value)
        {
            return Unreachable(name, $"the member {reportedName} responds at its address");
        }

        var extension = Find(root, "haagent");
        return new MemberReport(
            new(reportedName ?? name.ToString()),
            PeerStatusParser.Parse(Encoding.UTF8.GetBytes(body))
        )
        {
            IsPatroni = extension.ValueKind != JsonValueKind.Object,
            Role = ReadText(root, "role"),
            State = state,
            Rule = ReadText(extension, "rule"),
            Reason = ReadText(extension, "reason"),
            Problem = ReadText(extension, "problem"),
            Knowledge = ReadKnowledge(Find(root, LocalKnowledge.Key)),
        };
    }

    private static LocalKnowledge? ReadKnowledge(JsonElement section)
    {
        if (section.ValueKind != JsonValueKind.Object)
        {
            return null;
        }

        // The serializer does not check the values of a dictionary for null.
        var knowledge = TypedJson.Parse(section.GetRawText(), ExplanationJson.Default.LocalKnowledge);
        return
            knowledge is { FailedConditions.IsDefault: false } && knowledge.Members.Values.All(url => url is not null)
            ? knowledge
            : null;
    }

    private static JsonElement Find(JsonElement parent, string name) =>
        parent.ValueKind == JsonValueKind.Object && parent.TryGetProperty(name, out var value) ? value : default;

    private static string? ReadText(JsonElement parent, string name) =>
        Find(parent, name) is { ValueKind: JsonValueKind.String } value && value.GetString() is { Length: > 0 } text
            ? PrintableText.Excerpt(text, MaxTextLength)
            : null;
}
