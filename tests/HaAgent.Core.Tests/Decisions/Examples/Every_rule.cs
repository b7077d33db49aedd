using System.Globalization;
using HaAgent.Core.Loop;
using HaAgent.Core.Node;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary>
/// Checks all rules against the examples, and checks the conventions for rule ids, descriptions and methods.
/// </summary>
public class Every_rule
{
    internal static readonly Example[] Examples =
    [
        .. Examples_of_fencing_and_renewal.All,
        .. Examples_of_requests_and_jobs.All,
        .. Examples_of_shutdown_and_hand_over.All,
        .. Examples_of_restarts_and_new_copies.All,
        .. Examples_of_the_data_directory.All,
        .. Examples_of_a_server_that_is_not_up.All,
        .. Examples_of_a_primary_and_of_pause.All,
        .. Examples_of_a_replica.All,
        .. LogicalSlotExamples.All,
        .. Examples_of_a_standby_cluster.All,
        .. WriteGateExamples.All,
    ];

    /// <summary>The rule sets whose last rule always returns a decision.</summary>
    private static readonly string[] ExhaustiveRuleSets =
    [
        "Running job",
        "Shutdown",
        "Bootstrap",
        "Empty directory",
        "Stopped server",
        "Running primary",
        "Standby leader",
        "Running replica",
        "Starting server",
    ];

    private static readonly Dictionary<string, Example> BySituation = Examples.ToDictionary(example =>
        example.ToString()
    );

    public static TheoryData<string> Situations => [.. BySituation.Keys];

    private static IEnumerable<Rule> Rules => Decider.Tables.SelectMany(ruleSet => ruleSet.Rules);

    [Theory]
    [MemberData(nameof(Situations))]
    public void MakesExpectedDecision(string situation)
    {
        var example = BySituation[situation];
        var decision = Decider.Decide(example.View).Decision;
        Assert.Equal(example.Reason, decision.Reason.Id);
        Assert.IsType(example.Does, decision is Decision.StartJob start ? start.Job : decision);
    }

    /// <summary>
    /// The invariant tests run on random views, so they prove nothing about a rule that no random view reaches.
    /// </summary>
    [Fact]
    public void EveryRuleDecidesSomeRandomView() => Assert.Empty(Winners.All.Except(AnyView.Many.Select(Winners.Of)));

    [Fact]
    public void EveryRuleHasAnExample() => Assert.Empty(Winners.All.Except(Examples.Select(example => example.Rule)));

    [Fact]
    public void EveryReasonHasAnExample()
    {
        // No rule returns the reason for a failed rule. FaultBarrierTests covers it.
        var reasons = Enum.GetValues<ReasonId>().Except([ReasonId.RuleFailed]);
        Assert.Equal(reasons, Examples.Select(example => example.Reason).Distinct().Order());
    }

    [Fact]
    public void EveryReasonHasAMessage()
    {
        foreach (var example in Examples)
        {
            var reason = Decider.Decide(example.View).Decision.Reason;
            var text = ReasonText.Render(example.View.Self, reason, paused: false);
            Assert.NotEqual(example.Reason.ToString(), text);
            Assert.Equal(text.Trim(), text);
            Assert.DoesNotContain("  ", text, StringComparison.Ordinal);
            Assert.DoesNotContain("''", text, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void IdsAreUnique()
    {
        // Rule sets may share a rule, but then it must be the same one.
        Assert.All(Rules.GroupBy(rule => rule.Id), rules => Assert.Single(rules.Distinct()));
    }

    [Fact]
    public void IdsWithSameLetterAscendWithinRuleSet()
    {
        foreach (var rules in Decider.Tables.SelectMany(ruleSet => ruleSet.Rules.GroupBy(rule => rule.Id[0])))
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
        Assert.All(Decider.Tables, ruleSet => Assert.Matches(OneSentence, ruleSet.Description));
    }

    [Fact]
    public void RuleMethodsAreNamed()
    {
        // The compiler gives lambdas and local functions names that contain angle brackets.
        Assert.All(Rules, rule => Assert.Matches(@"^[A-Z]\w+$", rule.Method.Method.Name));
    }

    [Fact]
    public void LastRuleOfExhaustiveRuleSetAlwaysDecides()
    {
        foreach (var name in ExhaustiveRuleSets)
        {
            var ruleSet = Decider.Tables.Single(candidate => candidate.Name == name);
            Assert.All(AnyView.Many.Where(ruleSet.IsReadFor), view => Assert.NotNull(ruleSet.Rules[^1].Decide(view)));
        }
    }
}
