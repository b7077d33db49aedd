using HaAgent.Core.Node;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary>One situation, in the operator's words, and what is to be decided in it.</summary>
/// <param name="Does">The kind of decision; of a started job, the kind of job.</param>
internal sealed record Example(ReasonId Reason, Type Does, string Situation, NodeView View)
{
    /// <summary>The table and the rule that decide it, e.g. <c>Fencing F10</c>.</summary>
    public string Rule => Winners.Of(View);

    /// <typeparam name="T">A <see cref="Decision"/>, or the kind of job that is started.</typeparam>
    public static Example Of<T>(ReasonId reason, string situation, Given given) =>
        new(reason, typeof(T), situation, given);

    public override string ToString() => $"{Reason}: {Situation}";
}
