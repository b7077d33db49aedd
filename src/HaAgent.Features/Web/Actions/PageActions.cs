using HaAgent.Diagnostics.Explanations;

namespace HaAgent.Features.Web.Actions;

/// <summary>The actions that the page offers. The values are the last segments of their paths.</summary>
internal static class PageActions
{
    public const string Switchover = "switchover";
    public const string Restart = "restart";
    public const string Pause = "pause";
    public const string Resume = "resume";

    public static readonly string[] All = [Switchover, Restart, Pause, Resume];
}

/// <summary>What an action would do now.</summary>
/// <param name="Leader">The leader at the time of the dry run, which the request for the action repeats.</param>
internal sealed record ActionPreview(string? Leader, DryRunResult Result);

/// <summary>The body of a request for an action.</summary>
/// <param name="Leader">
/// The leader in the dry run that the operator has confirmed; null if there was none. The action is refused if the
/// cluster has another leader now.
/// </param>
/// <param name="Member">The member to restart, or the candidate of a switchover. Null selects the best one.</param>
/// <param name="Reason">The reason to record in the event journal.</param>
internal sealed record ActionRequest(string? Leader = null, string? Member = null, string? Reason = null);

/// <summary>The outcome of an action, as an HTTP status code and a message.</summary>
internal sealed record ActionOutcome(int Code, string Text);
