using System.Globalization;
using HaAgent.Core.Cluster;

namespace HaAgent.Ctl.Rest;

/// <summary>
/// Prints one result line for each member of a multi-member command, and tracks the members that were unreachable.
/// </summary>
internal sealed class ActionReport(CtlContext context)
{
    private const int FirstRefusal = 400;
    private readonly List<string> _unreached = [];

    /// <summary>Prints the result of a request, treating any status code below 400 as success.</summary>
    /// <param name="action">The name of the action in the output, such as <c>restart</c>.</param>
    /// <param name="silent">Whether to omit the success message.</param>
    /// <returns>Whether the request succeeded.</returns>
    public bool Tell(Member member, string action, ApiAnswer answer, bool silent = false)
    {
        var done = answer is ApiAnswer.Responded { Code: < FirstRefusal };
        if (!done || !silent)
        {
            Tell(member, action, answer, done ? $"Success: {action} for member {member.Name}" : null);
        }

        return done;
    }

    /// <summary>Prints the result of a request with a custom message.</summary>
    /// <param name="said">The message for the member's response, or null for the standard failure message.</param>
    public void Tell(Member member, string action, ApiAnswer answer, string? said)
    {
        context.Terminal.Line(
            answer switch
            {
                ApiAnswer.Responded when said is not null => said,
                ApiAnswer.Responded(var code, var body) => string.Create(
                    CultureInfo.InvariantCulture,
                    $"Failed: {action} for member {member.Name}, status code={code}, ({body})"
                ),
                ApiAnswer.Unreachable(var why) => $"Failed: {action} for member {member.Name}, {why}",
                ApiAnswer.TimedOut timedOut => $"Failed: {action} for member {member.Name}, {timedOut.Why}",
                _ => throw new System.Diagnostics.UnreachableException(),
            }
        );
        if (answer is not ApiAnswer.Responded)
        {
            _unreached.Add(member.Name.Value);
        }
    }

    /// <summary>Fails the command if any member was unreachable.</summary>
    /// <exception cref="CtlException">At least one member was unreachable or timed out.</exception>
    public void End()
    {
        if (_unreached.Count > 0)
        {
            var names = string.Join(", ", _unreached.Distinct());
            throw new CtlException(
                $"Could not reach {names}: check that the agents are running, and check the ctl settings."
            );
        }
    }
}
