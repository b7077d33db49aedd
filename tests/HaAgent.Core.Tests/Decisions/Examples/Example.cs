using HaAgent.Core.Node;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary>A situation and the decision that the rules must make in it.</summary>
/// <param name="Reason">The expected reason.</param>
/// <param name="Does">The expected decision type, or the job type if a job is started.</param>
/// <param name="Situation">A description that identifies the example in test results.</param>
/// <param name="View">The input of the rules.</param>
internal sealed record Example(ReasonId Reason, Type Does, string Situation, NodeView View)
{
    /// <summary>The rule set and the rule that decide this example, such as <c>Fencing F10</c>.</summary>
    public string Rule => Winners.Of(View);

    /// <summary>Creates an example.</summary>
    /// <typeparam name="T">
    /// The expected <see cref="Decision"/> type, or the type of the job that is started.
    /// </typeparam>
    public static Example Of<T>(ReasonId reason, string situation, Given given) =>
        new(reason, typeof(T), situation, given);

    public override string ToString() => $"{Reason}: {Situation}";
}
