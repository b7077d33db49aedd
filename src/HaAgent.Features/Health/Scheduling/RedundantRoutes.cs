using HaAgent.Model.Findings;

namespace HaAgent.Features.Health.Scheduling;

/// <summary>Judges poolers or proxies of which applications need only one.</summary>
internal static class RedundantRoutes
{
    /// <summary>
    /// Returns the findings of all routes. While one route works, the fault of another is only a warning, unless
    /// clients are connected to it: they do not move by themselves.
    /// </summary>
    public static IEnumerable<Finding> Judge(IReadOnlyList<(IEnumerable<Finding> Findings, bool HasClients)> routes)
    {
        var isAnyWorking = routes.Any(route => !route.Findings.Any(finding => finding.IsFault));
        return from route in routes
            from finding in route.Findings
            select isAnyWorking && !route.HasClients ? finding.AtMostWarning() : finding;
    }
}
