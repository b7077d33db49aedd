using HaAgent.Core.Cluster;
using HaAgent.Core.Model;

namespace HaAgent.Core.Leadership;

/// <summary>How far the way to a promotion under the present lease has come.</summary>
public sealed record PromotionState
{
    public PromotionStep Step { get; private init; }

    /// <summary>The number that the next promotion is to give its timeline, as the store was told; unknown: none is reserved.</summary>
    public Timeline Reserved { get; private init; }

    /// <summary>Since when the store has denied to take that number, each time that it was asked; null: it has not.</summary>
    public Instant? DeniedSince { get; private init; }

    /// <summary>The store has denied it for a whole <c>loop_wait</c>: the cluster is not to be without a primary for that.</summary>
    public bool MayGoWithoutNumber { get; private init; }

    /// <summary>For another lease than before, and after a promotion that has taken effect.</summary>
    internal static PromotionState None { get; } = new();

    /// <summary>A promotion that was cut short may have used the number.</summary>
    internal PromotionState NumberMayBeUsed() =>
        this with
        {
            Reserved = default,
            DeniedSince = null,
            MayGoWithoutNumber = false,
        };

    /// <summary>One denial may be a moment's overload, and silence denies nothing.</summary>
    internal PromotionState NumberAnswered(TimelineAnswered answered) =>
        answered.Outcome != WriteOutcome.Denied
            ? this with
            {
                Reserved = answered.Outcome == WriteOutcome.Written ? answered.Next : Reserved,
                DeniedSince = null,
                MayGoWithoutNumber = false,
            }
            : this with
            {
                DeniedSince = DeniedSince ?? answered.At,
                MayGoWithoutNumber = DeniedSince + answered.LoopWait <= answered.At,
            };

    internal PromotionState Came(PromotionStep to) => this with { Step = to };

    /// <summary>What the script agreed to was said of this lease.</summary>
    internal PromotionState LeaseBeingReleased() => Step == PromotionStep.Agreed ? Came(PromotionStep.Untried) : this;
}

public enum PromotionStep
{
    /// <summary>Nothing was tried under this lease.</summary>
    Untried,

    /// <summary>The operator's <c>pre_promote</c> script has agreed.</summary>
    Agreed,

    /// <summary>It has not, or it could not be asked.</summary>
    Refused,

    /// <summary>It was called off before it had an answer.</summary>
    CalledOff,

    /// <summary>PostgreSQL was to be promoted, and was not.</summary>
    Failed,
}
