using System.Globalization;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Rest;
using HaAgent.Model.Cluster;

namespace HaAgent.Ctl.Commands;

/// <summary>
/// Prints one result line per member for a command that acts on several members, and tracks the members that were
/// unreachable or timed out.
/// </summary>
internal sealed class ActionReport(CtlContext context)
{
    private const int FirstErrorStatusCode = 400;
    private readonly List<string> _unreachable = [];

    /// <summary>Prints the result of a request, treating any status code below 400 as success.</summary>
    /// <param name="action">The name of the action in the output, such as <c>restart</c>.</param>
    /// <param name="quiet">Whether to omit the success message.</param>
    /// <returns>Whether the request succeeded.</returns>
    public bool Print(Member member, string action, MemberApiResult response, bool quiet = false)
    {
        var succeeded = response is MemberApiResult.Responded { StatusCode: < FirstErrorStatusCode };
        if (!succeeded || !quiet)
        {
            Print(member, action, response, succeeded ? $"Success: {action} for member {member.Name}" : null);
        }

        return succeeded;
    }

    /// <summary>Prints the result of a request with a custom message.</summary>
    /// <param name="message">
    /// The text to print if the member responded, or null to print the standard failure message.
    /// </param>
    public void Print(Member member, string action, MemberApiResult response, string? message)
    {
        context.Terminal.WriteLine(
            response switch
            {
                MemberApiResult.Responded when message is not null => message,
                MemberApiResult.Responded(var code, var body) => string.Create(
                    CultureInfo.InvariantCulture,
                    $"Failed: {action} for member {member.Name}, status code={code}, ({body})"
                ),
                MemberApiResult.Unreachable(var reason) => $"Failed: {action} for member {member.Name}, {reason}",
                MemberApiResult.NoResponse(var reason) => $"Failed: {action} for member {member.Name}, {reason}",
                _ => throw new System.Diagnostics.UnreachableException(),
            }
        );
        if (response is not MemberApiResult.Responded)
        {
            _unreachable.Add(member.Name.Value);
        }
    }

    /// <summary>Fails the command if any member was unreachable.</summary>
    /// <exception cref="CtlException">At least one member was unreachable or timed out.</exception>
    public void ThrowIfAnyUnreachable()
    {
        if (_unreachable.Count > 0)
        {
            var names = string.Join(", ", _unreachable.Distinct());
            throw new CtlException(
                $"Could not reach {names}. Check that the agents are running, and check the ctl settings."
            );
        }
    }
}
