using HaAgent.Model.Values;

namespace HaAgent.Model.Findings;

/// <summary>Where the members run. The default value stands for hosts with systemd.</summary>
/// <param name="KubernetesNamespace">Empty if it is unknown; null outside of Kubernetes.</param>
public readonly record struct AdvicePlatform(bool IsContainer, string? KubernetesNamespace)
{
    /// <summary>The global options with which the operator has called <c>haagentctl</c>, quoted for a shell.</summary>
    public string? CtlOptions { get; init; }

    /// <summary>Replaces the command with one that works on this platform, and with the operator's options.</summary>
    public Finding Adapt(Finding finding, string scope) =>
        finding with
        {
            Command = AdaptCommand(finding.Command, finding.Member, scope),
        };

    /// <summary>Does the same for the commands of unknown answers.</summary>
    public AnswerSources Adapt(AnswerSources sources, string scope) =>
        new(Adapt(sources.Writes, scope), Adapt(sources.Failover, scope), Adapt(sources.Restore, scope));

    private SourceReading Adapt(SourceReading reading, string scope) =>
        reading is NotObserved gap ? gap with { Command = AdaptCommand(gap.Command, member: null, scope) } : reading;

    private string? AdaptCommand(string? command, string? member, string scope) =>
        AddCtlOptions(AdaptHostCommand(command, member, scope));

    private string? AddCtlOptions(string? command)
    {
        const string Program = "haagentctl ";
        if (command?.StartsWith(Program, StringComparison.Ordinal) != true || string.IsNullOrEmpty(CtlOptions))
        {
            return command;
        }

        return command.Insert(Program.Length, $"{CtlOptions} ");
    }

    private string? AdaptHostCommand(string? command, string? member, string scope)
    {
        var isForHost = command?.Split(' ')[0] is not (null or "haagentctl" or "kubectl");
        var runsInPod = isForHost && KubernetesNamespace is not null && member is not null;
        if (!IsContainer || !(runsInPod || AdviceCommands.NeedsSystemd(command)))
        {
            return command;
        }

        // A member whose key has expired may be known only by the name of its slot.
        return KubernetesNamespace is null
            ? new AdviceCommands(scope, NodeName.None).Events()
            : AdviceCommands.ToKubectl(command, KubernetesNamespace, member?.Replace('_', '-'));
    }
}
