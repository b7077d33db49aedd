using HaAgent.Features;

namespace HaAgent.Registration;

/// <summary>The only place that names the features. Qualified names keep each feature to one line.</summary>
internal static class AgentFeatures
{
    /// <summary>
    /// The features start in this order and stop in the reverse order. Those that route clients come last, so that no
    /// other feature delays their part of a handover.
    /// </summary>
    public static IReadOnlyList<IAgentFeature> All { get; } =
    [
        new Checks.CheckFeature(),
        new Doctor.DoctorFeature(),
        new Operations.OperationFeature(),
        new Recovery.RecoveryFeature(),
        new Web.WebFeature(),
        new Routing.Kubernetes.KubernetesServiceFeature(),
        new Routing.HaProxy.HaProxyFeature(),
        new Routing.PgBouncer.PgBouncerFeature(),
        new Routing.FloatingIp.FloatingIpFeature(),
    ];
}
