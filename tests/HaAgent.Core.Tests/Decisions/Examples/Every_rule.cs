using System.Globalization;
using HaAgent.Core.Loop;
using HaAgent.Core.Node;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary>Walks all tables. A rule that decides no example, and an example that is decided in another way, fail here.</summary>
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

    /// <summary>Once one of these is read, nothing below it is.</summary>
    private static readonly string[] Closed =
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

    [Theory]
    [MemberData(nameof(Situations))]
    public void Decides(string situation)
    {
        var example = BySituation[situation];
        var decision = Decider.Decide(example.View).Decision;
        Assert.Equal(example.Reason, decision.Reason.Id);
        Assert.IsType(example.Does, decision is Decision.StartJob start ? start.Job : decision);
    }

    /// <summary>Else the laws, which are tried on these views, say nothing about it.</summary>
    [Fact]
    public void Decides_some_view_that_was_made_up_by_chance() =>
        Assert.Empty(Winners.All.Except(AnyView.Many.Select(Winners.Of)));

    [Fact]
    public void Has_an_example() => Assert.Empty(Winners.All.Except(Examples.Select(example => example.Rule)));

    [Fact]
    public void Has_an_id_of_its_own() =>
        Assert.All(Decider.Tables.SelectMany(table => table.Rules).GroupBy(rule => rule.Id), same =>
            Assert.Single(same.Distinct())
        ); // a table may be part of another: then it is the very same rule

    [Fact]
    public void Stands_in_the_order_of_its_number_among_its_kind() =>
        Assert.All(Decider.Tables, table =>
            Assert.All(table.Rules.GroupBy(rule => rule.Id.TrimEnd([.. "0123456789"])), kind =>
            {
                var numbers = kind.Select(rule => int.Parse(rule.Id[kind.Key.Length..], CultureInfo.InvariantCulture));
                Assert.Equal(numbers.Distinct().Order(), numbers);
            })
        );

    [Fact]
    public void That_closes_a_table_always_has_an_answer()
    {
        Assert.All(Decider.Tables.Where(table => Closed.Contains(table.Name)), table =>
            Assert.All(AnyView.Many.Where(table.IsReadFor), view => Assert.NotNull(table.Rules[^1].Decide(view)))
        );
    }

    [Fact]
    public void Gives_one_of_the_reasons_and_no_reason_is_left_over() =>
        Assert.Equal(
            Enum.GetValues<ReasonId>().Except([ReasonId.RuleFailed]), // no rule gives it: see FaultBarrierTests
            Examples.Select(example => example.Reason).Distinct().Order()
        );

    [Fact]
    public void Says_why_in_whole_sentences() => Assert.All(Examples, example =>
        {
            var text = ReasonText.Render(
                example.View.Self,
                Decider.Decide(example.View).Decision.Reason,
                paused: false
            );
            Assert.NotEqual(example.Reason.ToString(), text);
            Assert.Equal(text.Trim(), text);
            Assert.DoesNotContain("  ", text, StringComparison.Ordinal);
            Assert.DoesNotContain("''", text, StringComparison.Ordinal);
        });
}
