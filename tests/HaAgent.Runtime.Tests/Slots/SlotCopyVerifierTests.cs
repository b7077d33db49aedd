using HaAgent.Model.Server;
using HaAgent.Runtime.Slots;

namespace HaAgent.Runtime.Tests.Slots;

/// <summary>
/// Tests the verification of a replica's copies of logical slots. A copy is safe if the replica has all catalog rows
/// needed to decode from the copy's position. "Feedback" is the <c>catalog_xmin</c> that <c>hot_standby_feedback</c>
/// reports to the primary.
/// </summary>
public class SlotCopyVerifierTests
{
    private const int Pid = 4711;

    private readonly SlotCopyVerifier _verifier = new();

    [Fact]
    public void VerifiesCopy_WhenFeedbackProtectsItsCatalogRows()
    {
        _verifier.Update(Pid, [Copy(catalogXmin: 700)]);

        // No feedback has reached the primary yet.
        Assert.Empty(_verifier.Verify(PrimarySlots(slotXmin: 700, feedbackXmin: null), [Copy(700)]));

        // Rows that the copy needs may already have been vacuumed.
        Assert.Empty(_verifier.Verify(PrimarySlots(slotXmin: 705, feedbackXmin: 710), [Copy(700)]));
        Assert.True(_verifier.HasUnverified);

        // The subscriber has advanced past those rows.
        Assert.Equal(["reports"], _verifier.Verify(PrimarySlots(slotXmin: 712, feedbackXmin: 710), [Copy(710)]));
        Assert.False(_verifier.HasUnverified);
        Assert.Equal("", _verifier.ResetAfterPromotion());
    }

    /// <summary>
    /// The feedback is compared with the <c>catalog_xmin</c> that the primary's slot had at the first comparison.
    /// </summary>
    [Fact]
    public void DoesNotVerify_WhileFeedbackIsOlderThanPrimarySlot()
    {
        _verifier.Update(Pid, [Copy(700)]);
        Assert.Empty(_verifier.Verify(PrimarySlots(slotXmin: 700, feedbackXmin: 690), [Copy(700)]));
        Assert.Equal("reports", _verifier.ResetAfterPromotion());
        Assert.Equal("", _verifier.ResetAfterPromotion());
    }

    [Fact]
    public void VerifiesAgain_AfterServerRestart()
    {
        _verifier.Update(Pid, [Copy(700)]);
        Assert.Equal(["reports"], _verifier.Verify(PrimarySlots(700, 700), [Copy(700)]));
        _verifier.Update(Pid, [Copy(700)]);
        Assert.False(_verifier.HasUnverified);
        _verifier.Update(Pid + 1, [Copy(700)]);
        Assert.True(_verifier.HasUnverified);
    }

    [Fact]
    public void HandlesTransactionIdWraparound()
    {
        _verifier.Update(Pid, [Copy(5)]);
        Assert.Equal(["reports"], _verifier.Verify(PrimarySlots(uint.MaxValue - 5, 4), [Copy(5)]));
    }

    private static SlotReading Copy(uint catalogXmin) =>
        new(
            "reports",
            IsPhysical: false,
            Active: false,
            new(1),
            new(1),
            HasXmin: false,
            "app",
            "pgoutput",
            IsLost: false
        )
        {
            CatalogXmin = catalogXmin,
        };

    private static LeaderSlots PrimarySlots(uint slotXmin, uint? feedbackXmin) =>
        new("", [new("reports", slotXmin, "")], feedbackXmin);
}
