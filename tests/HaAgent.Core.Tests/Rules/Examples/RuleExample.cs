using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules.Examples;

/// <summary>A situation and the decision that the rules must make in it.</summary>
/// <param name="Reason">The expected reason.</param>
/// <param name="ExpectedType">The expected decision type, or the job type if a job is started.</param>
/// <param name="Situation">A description that identifies the example in test results.</param>
/// <param name="View">The input of the rules.</param>
internal sealed record RuleExample(ReasonId Reason, Type ExpectedType, string Situation, NodeView View)
{
    /// <summary>
    /// The name of the rule that makes the decision for this example, in the form <c>Fencing F10</c> (rule set and rule
    /// ID).
    /// </summary>
    public string Rule => RuleNames.GetDecidingRule(View);

    /// <summary>Creates an example.</summary>
    /// <typeparam name="T">
    /// The expected <see cref="HaAgent.Core.Decisions.Decision"/> type, or the type of the job that is started.
    /// </typeparam>
    public static RuleExample Expect<T>(ReasonId reason, string situation, Given given) =>
        new(reason, typeof(T), situation, given);

    public override string ToString() => $"{Reason}: {Situation}";
}
