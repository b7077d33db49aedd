using HaAgent.Model.Values;

namespace HaAgent.Model.Findings;

/// <summary>Where the members run. The default value stands for hosts with systemd.</summary>
/// <param name="KubernetesNamespace">Empty if it is unknown; null outside of Kubernetes.</param>
public readonly record struct AdvicePlatform(bool IsContainer, string? KubernetesNamespace)
{
    /// <summary>The global options with which the operator has called <c>haagentctl</c>, quoted for a shell.</summary>
    public string? CtlOptions { get; init; }

    /// <summary>Replaces the command with one that works on this platform, and with the operator's options.</summary>
    public Finding Adapt(Finding finding, string scope) => AddCtlOptions(AdaptHostCommand(finding, scope));

    private Finding AddCtlOptions(Finding finding)
    {
        const string Program = "haagentctl ";
        if (finding.Command?.StartsWith(Program, StringComparison.Ordinal) != true || string.IsNullOrEmpty(CtlOptions))
        {
            return finding;
        }

        return finding with
        {
            Command = finding.Command.Insert(Program.Length, $"{CtlOptions} "),
        };
    }

    private Finding AdaptHostCommand(Finding finding, string scope)
    {
        var isForHost = finding.Command?.Split(' ')[0] is not (null or "haagentctl" or "kubectl");
        var runsInPod = isForHost && KubernetesNamespace is not null && finding.Member is not null;
        if (!IsContainer || !(runsInPod || AdviceCommands.NeedsSystemd(finding.Command)))
        {
            return finding;
        }

        // A member whose key has expired may be known only by the name of its slot.
        var command = KubernetesNamespace is null
            ? new AdviceCommands(scope, NodeName.None).Events()
            : AdviceCommands.ToKubectl(finding.Command, KubernetesNamespace, finding.Member?.Replace('_', '-'));
        return finding with { Command = command };
    }
}
