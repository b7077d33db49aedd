using HaAgent.Core.Cluster;
using HaAgent.Core.Model;

namespace HaAgent.Core.Leadership;

/// <summary>The progress of a promotion under the current lease.</summary>
public sealed record PromotionState
{
    public PromotionStep Step { get; private init; }

    /// <summary>The timeline ID reserved in the DCS for the next promotion; unknown if none is reserved.</summary>
    public Timeline Reserved { get; private init; }

    /// <summary>Since when the DCS has denied every attempt to reserve the ID; otherwise null.</summary>
    public Instant? DeniedSince { get; private init; }

    /// <summary>
    /// Whether the DCS has denied the reservation for a full <c>loop_wait</c>. The promotion then proceeds without it,
    /// so that the cluster gets a primary.
    /// </summary>
    public bool MayGoWithoutNumber { get; private init; }

    /// <summary>The initial state, used for each new lease and after a successful promotion.</summary>
    internal static PromotionState None { get; } = new();

    /// <summary>Drops the reservation, because an interrupted promotion may have used the ID.</summary>
    internal PromotionState NumberMayBeUsed() =>
        this with
        {
            Reserved = default,
            DeniedSince = null,
            MayGoWithoutNumber = false,
        };

    /// <summary>Applies the result of an attempt to reserve the timeline ID.</summary>
    internal PromotionState NumberAnswered(TimelineAnswered answered)
    {
        // A single denial may be a brief overload, so only uninterrupted denials count. A timeout is not a denial.
        if (answered.Outcome == WriteOutcome.Denied)
        {
            return this with
            {
                DeniedSince = DeniedSince ?? answered.At,
                MayGoWithoutNumber = DeniedSince + answered.LoopWait <= answered.At,
            };
        }

        return this with
        {
            Reserved = answered.Outcome == WriteOutcome.Written ? answered.Next : Reserved,
            DeniedSince = null,
            MayGoWithoutNumber = false,
        };
    }

    internal PromotionState Came(PromotionStep to) => this with { Step = to };

    /// <summary>
    /// Discards the approval of <c>pre_promote</c>, which applies only to the lease that is being released.
    /// </summary>
    internal PromotionState LeaseBeingReleased() => Step == PromotionStep.Agreed ? Came(PromotionStep.Untried) : this;
}

public enum PromotionStep
{
    /// <summary>No promotion was attempted under this lease.</summary>
    Untried,

    /// <summary>The <c>pre_promote</c> script succeeded.</summary>
    Agreed,

    /// <summary>The <c>pre_promote</c> script failed or could not be run.</summary>
    Refused,

    /// <summary>The <c>pre_promote</c> script was canceled.</summary>
    CalledOff,

    /// <summary>PostgreSQL failed to promote.</summary>
    Failed,
}
