using HaAgent.Core.Cluster;
using HaAgent.Core.Model;

namespace HaAgent.Core.Leadership;

/// <summary>The progress of a promotion under the current lease.</summary>
public sealed record PromotionState
{
    public PromotionStep Step { get; private init; }

    /// <summary>The timeline ID reserved in the DCS for the next promotion; unknown if none is reserved.</summary>
    public Timeline ReservedTimeline { get; private init; }

    /// <summary>Since when the DCS has denied every attempt to reserve the ID; otherwise null.</summary>
    public Instant? DeniedSince { get; private init; }

    /// <summary>
    /// Whether the DCS has denied the reservation for a full <c>loop_wait</c>. The promotion then proceeds without a
    /// reservation, so that the cluster gets a primary.
    /// </summary>
    public bool CanSkipReservation { get; private init; }

    /// <summary>The initial state, used for each new lease and after a successful promotion.</summary>
    internal static PromotionState None { get; } = new();

    /// <summary>Drops the reservation, because an interrupted promotion may have used the ID.</summary>
    internal PromotionState WithoutReservation() =>
        this with
        {
            ReservedTimeline = default,
            DeniedSince = null,
            CanSkipReservation = false,
        };

    /// <summary>Applies the result of an attempt to reserve the timeline ID.</summary>
    internal PromotionState WithReservationResult(TimelineReservationCompleted result)
    {
        // A single denial may be a brief overload, so only uninterrupted denials count. A timeout is not a denial.
        if (result.Outcome == WriteOutcome.Denied)
        {
            return this with
            {
                DeniedSince = DeniedSince ?? result.At,
                CanSkipReservation = DeniedSince + result.LoopWait <= result.At,
            };
        }

        return this with
        {
            ReservedTimeline = result.Outcome == WriteOutcome.Written ? result.Next : ReservedTimeline,
            DeniedSince = null,
            CanSkipReservation = false,
        };
    }

    internal PromotionState WithStep(PromotionStep step) => this with { Step = step };

    /// <summary>
    /// Discards the approval of <c>pre_promote</c>, which applies only to the lease that is being released.
    /// </summary>
    internal PromotionState WithoutApproval() =>
        Step == PromotionStep.Approved ? WithStep(PromotionStep.NotAttempted) : this;
}

public enum PromotionStep
{
    /// <summary>No promotion was attempted under this lease.</summary>
    NotAttempted,

    /// <summary>The <c>pre_promote</c> script succeeded.</summary>
    Approved,

    /// <summary>The <c>pre_promote</c> script failed or could not be run.</summary>
    Refused,

    /// <summary>The <c>pre_promote</c> script was canceled.</summary>
    Canceled,

    /// <summary>PostgreSQL failed to promote.</summary>
    Failed,
}
