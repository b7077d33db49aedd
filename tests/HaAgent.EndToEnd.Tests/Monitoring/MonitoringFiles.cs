using HaAgent.Testing;

namespace HaAgent.EndToEnd.Tests.Monitoring;

/// <summary>The paths of the packaged monitoring files and of their tests.</summary>
internal static class MonitoringFiles
{
    public static string Configuration => Find("packaging/monitoring/prometheus.yml");

    public static string Dashboard => Find("packaging/monitoring/haagent-dashboard.json");

    public static string Rules => Find("packaging/monitoring/haagent.rules.yml");

    public static string RuleTests => Find("tests/HaAgent.EndToEnd.Tests/Monitoring/haagent.rules.test.yml");

    private static string Find(string path) => Path.Join(Checkout.RootDirectory, path);
}
