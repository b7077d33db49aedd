using HaAgent.Core.Node;
using HaAgent.Core.Rules.Handover;
using HaAgent.Runtime.Housekeeping;

namespace HaAgent.Core.Tests.Rules.Examples;

/// <summary>Checks what the operator learns about the aftermath of a crash.</summary>
public class CrashReportTests
{
    [Fact]
    public void DescribesLoss_OnlyIfEveryCandidateLacksWal()
    {
        Assert.Equal(
            "the most advanced candidate, b, lacks 136314880 B of WAL, from 0/36600000 to 0/3E800000",
            MissingWal.DescribeLoss(CrashHandoverExamples.FarBehind().Build())
        );
        Assert.Null(MissingWal.DescribeLoss(CrashHandoverExamples.Covered().Build()));
    }

    [Fact]
    public void ExplainsRecoveryInPlace() =>
        Assert.StartsWith(
            "b lacks 136314880 B of WAL, which is too much for a quick transfer; c lacks",
            CrashHandoverRules.ExplainRecoveryInPlace(CrashHandoverExamples.FarBehind().Build()),
            StringComparison.Ordinal
        );

    [Fact]
    public void ReplicaIsNotHealthy_WhileItAwaitsIncompleteRecord()
    {
        var view = CrashHandoverExamples.AwaitingIncompleteRecord().Build();

        Assert.Equal("Starting", PublishedState.GetState(view).ToString());
        Assert.Contains("incomplete WAL record", NodeProblem.Describe(view), StringComparison.Ordinal);
    }
}
