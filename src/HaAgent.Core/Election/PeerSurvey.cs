using System.Collections.Immutable;
using HaAgent.Core.Model;

namespace HaAgent.Core.Election;

/// <summary>The results of polling the other members.</summary>
public sealed record PeerSurvey
{
    /// <summary>The latest reading of each polled member.</summary>
    public ImmutableDictionary<NodeName, PeerReading> Answers { get; private init; } =
        ImmutableDictionary<NodeName, PeerReading>.Empty;

    /// <summary>
    /// When a member was first found alive but impossible to query since the cluster last had a leader; otherwise null.
    /// The timeout for such members starts here.
    /// </summary>
    public Instant? UnheardSince { get; private init; }

    /// <summary>When the current poll started; null if none is in progress.</summary>
    public Instant? AskingSince { get; private init; }

    internal PeerSurvey Asked(Instant at) => this with { AskingSince = at };

    internal PeerSurvey Ended() => this with { AskingSince = null };

    internal PeerSurvey Answered(PeerReading reading) =>
        this with
        {
            Answers = Answers.SetItem(reading.Name, reading),
            UnheardSince = UnheardSince
                ?? (reading.Answer is PeerAnswer.Unreachable { Why: PeerSilence.TlsFailed } ? reading.AskedAt : null),
        };

    /// <summary>Discards all readings, because they are too old for the next decision.</summary>
    internal PeerSurvey Anew() => this with { Answers = ImmutableDictionary<NodeName, PeerReading>.Empty };

    internal PeerSurvey SomebodyLeads() => this with { UnheardSince = null };
}
