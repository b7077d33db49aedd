using HaAgent.Core.Decisions;
using HaAgent.Core.Rules.Failsafe;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules.Failsafe;

/// <summary>Tests the request of the primary a for a promise from b, while the DCS shows no leader.</summary>
public class FailsafePromiseCheckTests
{
    [Theory]
    [InlineData("a", "a", true)]
    [InlineData("a", "c", true)] // a was cut off before it could write /status.
    [InlineData("c", "a", true)] // The promotion of c has failed.
    [InlineData("c", "c", false)]
    public void Promises_UnlessAnotherMemberWasTheLastPrimary(string reservedBy, string lastPrimary, bool isAdmitted)
    {
        var from = new WalPosition(new(1), Given.DefaultLsn);
        var given = Given
            .Replica()
            .WithLeaderLost()
            .With(view => view with { Settings = view.Settings with { Failsafe = true } })
            .WithCluster(c => c with { Status = c.Status with { Primary = new(new(lastPrimary), ConnUrl: null) } })
            .WithCluster(c =>
                c with
                {
                    Timelines = c.Timelines.Reserve(new(new(reservedBy), ConnUrl: null), from, new(2), isForced: false),
                }
            );

        var result = FailsafePromiseCheck.Evaluate(given, requester: new("a"));

        Assert.Equal(isAdmitted, result is AdmissionResult.Admitted);
    }
}
