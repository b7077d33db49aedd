using HaAgent.HostSetup.Local;
using HaAgent.HostSetup.Servers;
using HaAgent.Model.Cluster;

namespace HaAgent.HostSetup.Clusters;

/// <summary>The end of each command: a test of the cluster, and a report.</summary>
internal static class ClusterOutcome
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    /// <summary>The options after the first two make a client notice a lost host within seconds.</summary>
    private const string ClientOptions =
        "target_session_attrs=read-write&sslmode=verify-full&connect_timeout=2"
        + "&keepalives_idle=2&keepalives_interval=1&keepalives_count=3&tcp_user_timeout=5000";

    /// <summary>Returns whether the cluster is complete, and its leader runs as a primary.</summary>
    public static bool HasPrimary(ClusterState state) =>
        state is { LeaderMember.IsRunningAsLeader: true, HasValidInitialize: true, Config: not null };

    public static Task WaitForPrimaryAsync(ClusterAccess access) =>
        Waiting.UntilAsync(
            async () => HasPrimary(await access.ReadStateAsync()) ? null : "The cluster has no primary.",
            Timeout,
            AgentService.Unit
        );

    /// <summary>Commits on the primary, through the network. A witness has no login, so it writes to etcd.</summary>
    public static async Task VerifyAsync(HostState host, ClusterAccess access)
    {
        await WaitForPrimaryAsync(access);
        if (!host.HasData)
        {
            await access.Etcd.DeleteAsync($"/haagent-hosts/{host.Cluster.Name}/test");
            return;
        }

        var addresses = (await access.ReadAsync()).DataHosts.Select(record => record.Address);
        var shell = SqlShell.Primary(addresses, host.Cluster.Port, host.Cluster.Rewinder);
        await Waiting.UntilAsync(
            async () =>
                await shell.FindCommitProblemAsync() is { } problem ? $"The test commit has failed: {problem}" : null,
            Timeout / 4
        );
    }

    public static string DescribeTest(HostState host) => host.HasData ? "Test a commit." : "Test a write to etcd.";

    /// <summary>Prints what the cluster survives, and how applications connect to it.</summary>
    /// <param name="headline">What the command has achieved.</param>
    public static void Print(string headline, ClusterProfile cluster, ClusterReading reading)
    {
        var hosts = string.Join(
            ',',
            reading.DataHosts.Select(record => HostNetwork.Join(record.Address, cluster.Port))
        );
        var password = cluster.Database is { } user ? $" and the password in {ClusterPasswords.GetPath(user)}" : "";
        Console.WriteLine(
            $"""

            {headline} {reading.DescribeProtection()}
            Applications connect with {HostFiles.CaCertificate} as their sslrootcert{password}:
              postgresql://{cluster.Database ?? "USER"}@{hosts}/{cluster.Database ?? "DATABASE"}?{ClientOptions}
            """
        );
    }
}
