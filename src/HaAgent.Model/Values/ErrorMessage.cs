using System.Diagnostics.CodeAnalysis;

namespace HaAgent.Model.Values;

/// <summary>Why an action has failed. A method that returns <c>ErrorMessage?</c> returns null on success.</summary>
/// <param name="Text">A clause for a log message or a response.</param>
public sealed record ErrorMessage(string Text)
{
    [return: NotNullIfNotNull(nameof(text))]
    public static implicit operator ErrorMessage?(string? text) => text is null ? null : new(text);

    public override string ToString() => Text;
}
