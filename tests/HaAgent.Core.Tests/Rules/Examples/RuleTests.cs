using System.Globalization;
using HaAgent.Core.Decisions;
using HaAgent.Core.Reasons;

namespace HaAgent.Core.Tests.Rules.Examples;

/// <summary>
/// Checks all decision rules against the examples, and checks the conventions for rule IDs, descriptions and methods.
/// </summary>
public class RuleTests
{
    internal static readonly RuleExample[] Examples =
    [
        .. FencingAndRenewalExamples.All,
        .. RequestAndJobExamples.All,
        .. ShutdownAndHandoverExamples.All,
        .. CleanStopExamples.All,
        .. RestartAndReinitExamples.All,
        .. HoldExamples.All,
        .. DataDirectoryExamples.All,
        .. StoppedServerExamples.All,
        .. CrashHandoverExamples.All,
        .. PrimaryAndPauseExamples.All,
        .. ResumeExamples.All,
        .. ManualFailoverExamples.All,
        .. ReplicaExamples.All,
        .. LogicalSlotExamples.All,
        .. StandbyClusterExamples.All,
        .. WriteGateExamples.All,
        .. EarlyTakeoverExamples.All,
        .. TakeoverExamples.All,
        .. WriteFaultExamples.All,
    ];

    /// <summary>The rule sets whose last rule always returns a decision.</summary>
    private static readonly string[] ExhaustiveRuleSets =
    [
        "Running job",
        "Shutdown",
        "Bootstrap",
        "Hold",
        "Empty directory",
        "Stopped server",
        "Running primary",
        "Standby leader",
        "Running replica",
        "Starting server",
    ];

    private static readonly Dictionary<string, RuleExample> BySituation = Examples.ToDictionary(example =>
        example.ToString()
    );

    public static TheoryData<string> Situations => [.. BySituation.Keys];

    private static IEnumerable<Rule> Rules => Decider.RuleSets.SelectMany(ruleSet => ruleSet.Rules);

    [Theory]
    [MemberData(nameof(Situations))]
    public void MakesExpectedDecision(string situation)
    {
        var example = BySituation[situation];
        var decision = Decider.Decide(example.View).Decision;
        Assert.Equal(example.Reason, decision.Reason.Id);
        Assert.IsType(example.ExpectedType, decision is Decision.StartJob start ? start.Job : decision);
    }

    /// <summary>
    /// The invariant tests run on random views, so they prove nothing about a rule that no random view reaches.
    /// </summary>
    [Fact]
    public void EveryRuleIsReachedByARandomView() =>
        Assert.Empty(RuleNames.All.Except(RandomViews.All.Select(RuleNames.GetDecidingRule)));

    [Fact]
    public void EveryRuleHasAnExample() => Assert.Empty(RuleNames.All.Except(Examples.Select(example => example.Rule)));

    [Fact]
    public void EveryReasonHasAnExample()
    {
        // RuleFailed is reported only when a rule throws, so it has no example. FaultBarrierTests covers that case.
        var reasons = Enum.GetValues<ReasonId>().Except([ReasonId.RuleFailed]);
        Assert.Equal(reasons, Examples.Select(example => example.Reason).Distinct().Order());
    }

    [Fact]
    public void EveryReasonHasAMessage()
    {
        foreach (var example in Examples)
        {
            var reason = Decider.Decide(example.View).Decision.Reason;
            var text = ReasonText.Render(example.View.Self, reason, example.View.At, isPaused: false);
            Assert.NotEqual(example.Reason.ToString(), text);
            Assert.Equal(text.Trim(), text);
            Assert.DoesNotContain("  ", text, StringComparison.Ordinal);
            Assert.DoesNotContain("''", text, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void IdsAreUnique()
    {
        // One rule may be in several rule sets, but two different rules must not have the same ID.
        Assert.All(Rules.GroupBy(rule => rule.Id), rules => Assert.Single(rules.Distinct()));
        Assert.DoesNotContain(Rules, rule => rule.Id == Decider.FailedRuleId);
    }

    [Fact]
    public void IdsWithSameLetterAscendWithinRuleSet()
    {
        foreach (var rules in Decider.RuleSets.SelectMany(ruleSet => ruleSet.Rules.GroupBy(rule => rule.Id[0])))
        {
            var numbers = rules.Select(rule => int.Parse(rule.Id[1..], CultureInfo.InvariantCulture));
            Assert.Equal(numbers.Distinct().Order(), numbers);
        }
    }

    [Fact]
    public void DescriptionsAreSingleSentences()
    {
        const string OneSentence = @"^[A-Z][^.!?|\n]+\.$";
        Assert.All(Rules, rule => Assert.Matches(OneSentence, rule.Description));
        Assert.All(Decider.RuleSets, ruleSet => Assert.Matches(OneSentence, ruleSet.Description));
    }

    [Fact]
    public void RuleMethodsAreNotAnonymous()
    {
        // The compiler gives lambdas and local functions names that contain angle brackets.
        Assert.All(Rules, rule => Assert.Matches(@"^[A-Z]\w+$", rule.Method.Method.Name));
    }

    [Fact]
    public void LastRuleOfExhaustiveRuleSetAlwaysDecides()
    {
        foreach (var name in ExhaustiveRuleSets)
        {
            var ruleSet = Decider.RuleSets.Single(candidate => candidate.Name == name);
            var views = RandomViews.All.Where(ruleSet.AppliesTo).ToList();
            Assert.NotEmpty(views);
            Assert.All(views, view => Assert.NotNull(ruleSet.Rules[^1].Decide(view)));
        }
    }
}
