using System.Collections.Immutable;
using HaAgent.Core.Model;

namespace HaAgent.Core.Election;

/// <summary>What the other members have said of themselves since somebody last led.</summary>
public sealed record PeerSurvey
{
    /// <summary>The latest answer of each member that was asked.</summary>
    public ImmutableDictionary<NodeName, PeerReading> Answers { get; private init; } =
        ImmutableDictionary<NodeName, PeerReading>.Empty;

    /// <summary>
    /// When, since somebody last led, a peer was first found alive and could not be asked; null: none was. How long such peers are waited for
    /// counts from here.
    /// </summary>
    public Instant? UnheardSince { get; private init; }

    /// <summary>A round of asking is under way since then.</summary>
    public Instant? AskingSince { get; private init; }

    internal PeerSurvey Asked(Instant at) => this with { AskingSince = at };

    internal PeerSurvey Ended() => this with { AskingSince = null };

    /// <summary>What a peer said, or that it is alive and could not be asked.</summary>
    internal PeerSurvey Answered(PeerReading reading) =>
        this with
        {
            Answers = Answers.SetItem(reading.Name, reading),
            UnheardSince = UnheardSince
                ?? (reading.Answer is PeerAnswer.Unreachable { Why: PeerSilence.TlsFailed } ? reading.AskedAt : null),
        };

    /// <summary>What was said before does not count for what is to be decided now.</summary>
    internal PeerSurvey Anew() => this with { Answers = ImmutableDictionary<NodeName, PeerReading>.Empty };

    internal PeerSurvey SomebodyLeads() => this with { UnheardSince = null };
}
