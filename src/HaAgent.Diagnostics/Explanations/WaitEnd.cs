using HaAgent.Model.Findings;

namespace HaAgent.Diagnostics.Explanations;

/// <summary>
/// How a decision to wait ends. docs/develop/rules.md prints the texts, which have no final period.
/// </summary>
internal closed record WaitEnd
{
    /// <summary>The member is serving in its role, and waits for nothing.</summary>
    public sealed record SteadyState : WaitEnd;

    /// <summary>The wait ends after a known time, even if nothing else changes.</summary>
    public sealed record Deadline(string Limit) : WaitEnd;

    /// <summary>An agent keeps gathering the missing evidence, or works to remove the cause.</summary>
    public sealed record Action(string Description) : WaitEnd;

    /// <summary>Unless the cause ends by itself, an operator must decide.</summary>
    /// <param name="Situation">The heading in docs/develop/rules.md.</param>
    /// <param name="Why">Why no automatic action is safe.</param>
    /// <param name="Advice">A sentence that introduces the command.</param>
    public sealed record Operator(string Situation, string Why, string Advice, Func<AdviceCommands, string> GetCommand)
        : WaitEnd;
}
