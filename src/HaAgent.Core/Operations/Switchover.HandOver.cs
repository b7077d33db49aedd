using System.Collections.Immutable;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Operations;

/// <content>The old primary is down, and this node still has the key. Who has everything up to the final position gets it.</content>
public sealed partial record Switchover
{
    private static readonly TimeSpan ShortestPatience = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan BetweenQuestions = TimeSpan.FromMilliseconds(50);

    /// <summary>An archiver may work for hours: the candidates are not asked twenty times a second for so long.</summary>
    private static readonly TimeSpan BetweenQuestionsWhileArchiving = TimeSpan.FromSeconds(1);

    /// <summary>
    /// For so long a replica may receive what it lacks from a server that is down: <c>wal_sender_timeout</c>, after which PostgreSQL itself ends the
    /// connection to one that takes nothing.
    /// </summary>
    private static readonly TimeSpan LongestSending = TimeSpan.FromSeconds(60);

    private static readonly ImmutableArray<Rule> GiveKeyAway =
    [
        // The end of the agent is not put off for want of a candidate that has everything: a stopped primary helps nobody. Nor does one whose
        // archiver works off a backlog.
        new("H20", v =>
            Confirming(v) is { } down
            && down.EndsAgent(v)
            && !down.IsConfirmed(v)
            && down.PatienceIsOver(v)
            && !(v.Running() && down.MayStillSend(v))
                ? down.Release(v, ReasonId.HandOverForShutdown)
                : null
        ),
        new("H30", v =>
            Confirming(v) is { } down && down.IsConfirmed(v) && !down.IsCalledOff(v)
                ? down.Release(v, ReasonId.HandOverConfirmed)
                : null
        ),
    ];

    private static readonly Rule AskCandidates = new("H50", v => Confirming(v) is { } down
            ? Successors(v, down) is { IsEmpty: false } candidates
            && v.State.Peers.AskingSince is null
            && !down.HaveJustAnswered(v, candidates)
                ? new AskPeers(
                    candidates,
                    TimeSpan.FromSeconds(1),
                    new(ReasonId.HandOverAsk, new() { Theirs = down.FinalPosition })
                )
                : new Wait(new(ReasonId.HandOverWaiting, new() { Theirs = down.FinalPosition }), v.At + AskAgain(v))
            : null);

    /// <summary>Also when the agent is to end.</summary>
    internal static readonly ImmutableArray<Rule> WhileDown =
    [
        new("H10", v =>
            v.State.Operation is Switchover { Step: SwitchoverStep.Released } && v.Running()
                ? new StartJob(
                    new JobSpec.Stop("waiting for PostgreSQL to end", IsDown: true),
                    ReasonId.HandOverAwaitExit
                )
                : null
        ),
        .. GiveKeyAway,
        // When the agent ends, nobody waits for this server: its replicas may go on to receive what they lack, as long as they get on.
        new("H38", v => Confirming(v) is { } down && v.Running() && down.PatienceIsOver(v)
                ? down.EndsAgent(v)
                    ? new StartJob(new JobSpec.Stop("shutdown", IsDown: true), ReasonId.HandOverAwaitExit)
                    : new StartJob(new JobSpec.Stop("switchover: demote", AtOnce: true), ReasonId.HandOverEndAtOnce)
                : null),
        // A cluster without a primary helps nobody: the old one goes on.
        new("H40", v => v.State.Operation is Switchover down
            && v.HasLease()
            && !v.Running()
            && down.WhyPrimaryAgain(v) is { } why
                ? !v.Paused() && v.WhyUnguarded() is { } unguarded
                    ? down.Release(v, unguarded)
                    : Begin.Primary(
                        v,
                        v.Settings.PgCtlTimeout,
                        "starting primary after failure",
                        new(why, new() { Node = down.Candidate, Theirs = down.FinalPosition })
                    )
                : null),
        AskCandidates,
    ];

    /// <summary>
    /// For the time in which the agent is to end and waits for an archiver with a backlog. A candidate that has received everything by then
    /// leads at once. Nothing is started here: a job runs.
    /// </summary>
    internal static readonly ImmutableArray<Rule> WhileArchiving = [.. GiveKeyAway, AskCandidates];

    /// <summary>The job only waits for the last processes of a server that is down, and the key is still here to be given away.</summary>
    internal static bool GoesOnBesideJob(NodeView v) =>
        v.Job is { Spec: JobSpec.Stop { IsDown: true } }
        && v.State.Operation is Switchover { Step: SwitchoverStep.Confirming };

    private static Switchover? Confirming(NodeView v) =>
        v.HasLease() && v.State.Operation is Switchover { Step: SwitchoverStep.Confirming } down ? down : null;

    /// <summary>The agent may have been told to end in the middle. Under pause its end leaves PostgreSQL as it was: a primary.</summary>
    private bool EndsAgent(NodeView v) => ForShutdown || (v.State.ShutdownRequested && !v.Paused());

    /// <summary>Somebody eligible said, after the server was down, that it has everything.</summary>
    private bool IsConfirmed(NodeView v) =>
        FinalPosition.IsKnown
        && Candidates
            .Able(v, Successors(v, this), FinalPosition)
            .Any(name =>
                Candidates.Of(v, name) is { Answer: PeerAnswer.Answered peer } reading
                && reading.AskedAt >= ShutDownAt
                && (Streamed.Contains(name) || IsOfThisHistory(peer))
            );

    /// <summary>
    /// Two timelines may have one number, and a standby that streams from nobody may not know the number of the one it is on. Where it has
    /// more than there ever was here, it is another.
    /// </summary>
    private bool IsOfThisHistory(PeerAnswer.Answered peer) =>
        peer.Timeline == Timeline && (!End.IsKnown || peer.Position <= End);

    /// <summary>A candidate may take <c>primary_stop_timeout</c> to confirm if that is set, else 5 s.</summary>
    private bool PatienceIsOver(NodeView v) =>
        v.At >= ShutDownAt + (StopLimit(v) ?? ShortestPatience) || (!v.StoreIsSilent() && Successors(v, this).IsEmpty);

    /// <summary>The server that is down sends its last rows to the replicas that streamed from it.</summary>
    private bool MayStillSend(NodeView v) => !Streamed.IsEmpty && v.At < ShutDownAt + LongestSending;

    /// <summary>Paused meanwhile, it would leave nobody to write to: only a candidate that was named takes the key then.</summary>
    private bool IsCalledOff(NodeView v) => v.Paused() && !ForShutdown && Candidate.IsNobody;

    /// <summary>Null: it is not to be the primary again, or not yet.</summary>
    private ReasonId? WhyPrimaryAgain(NodeView v) =>
        Step switch
        {
            // Without a final position no answer proves anything: a candidate may lack what was acknowledged last.
            SwitchoverStep.Broken when !v.State.ShutdownRequested => ReasonId.HandOverBroken,
            SwitchoverStep.Confirming when IsCalledOff(v) => ReasonId.HandOverCalledOff,
            SwitchoverStep.Confirming when !EndsAgent(v) && PatienceIsOver(v) => ReasonId.HandOverNobody,
            _ => null,
        };

    private static TimeSpan AskAgain(NodeView v) => v.Job is null ? BetweenQuestions : BetweenQuestionsWhileArchiving;

    private bool HaveJustAnswered(NodeView v, ImmutableArray<PeerAddress> candidates) =>
        candidates.Any(peer =>
            Candidates.Of(v, peer.Name) is { } reading
            && reading.AskedAt >= ShutDownAt
            && v.At < reading.AskedAt + AskAgain(v)
        );

    private static ImmutableArray<PeerAddress> Successors(NodeView v, Switchover down) =>
        down.IsFailover ? Candidates.For(v, down.Candidate) : Candidates.Successors(v, down.Candidate);

    private ReleaseLease Release(NodeView v, Reason why) =>
        new(
            FinalPosition,
            v.Settings.LoopWait,
            why with
            {
                Facts = why.Facts with { Node = Candidate, Theirs = FinalPosition },
            }
        );
}
