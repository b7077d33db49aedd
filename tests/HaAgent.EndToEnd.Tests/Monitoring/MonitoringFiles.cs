using HaAgent.Testing;

namespace HaAgent.EndToEnd.Tests.Monitoring;

/// <summary>The paths of the packaged monitoring files and of their tests.</summary>
internal static class MonitoringFiles
{
    public static string Configuration => Checkout.GetPath("packaging/monitoring/prometheus.yml");

    public static string Dashboard => Checkout.GetPath("packaging/monitoring/haagent-dashboard.json");

    public static string Rules => Checkout.GetPath("packaging/monitoring/haagent.rules.yml");

    public static string RuleTests =>
        Checkout.GetPath("tests/HaAgent.EndToEnd.Tests/Monitoring/haagent.rules.test.yml");
}
