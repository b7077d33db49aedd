using HaAgent.Hosting.Extensibility;

namespace HaAgent.Registration;

/// <summary>The only place that names the features. Qualified names keep each feature to one line.</summary>
internal static class AgentFeatures
{
    /// <summary>
    /// The features start in this order and stop in the reverse order. Those that route clients come last, so that no
    /// other feature delays their part of a handover.
    /// </summary>
    /// <remarks>A test empties the list, to show that a failover needs no feature.</remarks>
    public static List<IAgentFeature> All { get; } =
    [
        new Features.Health.CheckFeature(),
        new Features.Health.DoctorFeature(),
        new Features.Runbooks.OperationFeature(),
        new Hosting.LostQuorum.RecoveryFeature(),
        new HostSetup.Invitations.InvitationFeature(),
        new Features.Web.WebFeature(),
        new Features.Routing.Kubernetes.KubernetesServiceFeature(),
        new Features.Routing.HaProxy.HaProxyFeature(),
        new Features.Routing.PgBouncer.PgBouncerFeature(),
        new Features.Routing.FloatingIp.FloatingIpFeature(),
    ];
}
