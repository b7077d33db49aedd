using HaAgent.HostSetup.Certificates;
using HaAgent.HostSetup.Clusters;
using HaAgent.HostSetup.Etcd;
using HaAgent.HostSetup.Local;
using HaAgent.HostSetup.Servers;
using HaAgent.Model.Values;
using HaAgent.Platform.FileSystem;

namespace HaAgent.HostSetup.Commands;

/// <summary>The part of <c>haagent join</c> that needs no token: it adds a host that has the secrets.</summary>
internal sealed class HostAdmission(HostState host, ClusterAccess access, SetupPlan plan)
{
    private const int CopiesForStrictMode = 3;
    private static readonly TimeSpan StallTimeout = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan SyncTimeout = TimeSpan.FromMinutes(1);

    private long _copiedBytes;
    private bool _hasMadeStrict;

    /// <param name="reading">A reading under the lock.</param>
    public async Task RunAsync(ClusterReading reading)
    {
        if (reading.Primary.IsNone && host.Stage == HostStage.Joining)
        {
            throw new SetupException("The cluster has no primary. Run 'haagentctl why' on a data member.");
        }

        plan.Add($"Create the certificates, and register {host.Name} ({host.Address}).", RegisterAsync);
        if (host.HasEtcd)
        {
            await new EtcdMembership(access.Etcd, reading.Roster, plan).PlanJoinAsync(EtcdService.Of(host));
        }

        if (host.HasData)
        {
            plan.Add(
                "Start the agent, and wait until it streams. It continues if this command is interrupted.",
                StartAgentAsync
            );
        }

        plan.Add(ClusterOutcome.DescribeTest(host), FinishAsync);
        if (await plan.RunAsync())
        {
            reading = await ReadWhenServingAsync();
            var strict = _hasMadeStrict ? " Strict mode is now on." : "";
            ClusterOutcome.Print(
                $"{host.Name} is {DescribeRole(reading)} of {host.Cluster.Name}.{strict}",
                host.Cluster,
                reading
            );
        }
    }

    private async Task RegisterAsync()
    {
        await HostCertificates.InstallAsync(host, access.Authority);
        if (host.HasData && host.PostgresVersion is { } version)
        {
            await AgentService.ConfigureAsync(host, () => Task.FromResult(AgentFile.Create(host, version)));
        }

        if (host.HasEtcd && !EtcdService.HasData)
        {
            await EtcdService.Of(host).ConfigureAsync();
        }

        await access.RegisterAsync();
    }

    private async Task StartAgentAsync()
    {
        await access.SaveEtcdAddressesAsync();

        // A base backup can take hours, and other hosts may join meanwhile.
        await access.EndChangeAsync();
        await AgentService.AnnounceEtcdChangeAsync(host.Cluster.Name);
        await AgentService.StartAsync();
        await Waiting.UntilAsync(
            async () =>
                (await access.ReadStateAsync()).FindMember(new(host.Name)) switch
                {
                    { IsStreaming: true } or { IsRunningAsLeader: true } => null,
                    var member =>
                        $"{host.Name} does not stream yet. Its state is '{member?.StateText ?? "unknown"}', with {_copiedBytes >> 20} MB of data.",
                },
            StallTimeout,
            AgentService.Unit,
            HasCopiedMore
        );
    }

    private bool HasCopiedMore()
    {
        var before = _copiedBytes;
        try
        {
            _copiedBytes = Math.Max(before, UnixFileSystem.GetTreeSize(host.DataDirectory));
        }
        catch (IOException)
        {
            // The agent has not created the directory yet, or is emptying it after a failure.
        }

        return _copiedBytes > before;
    }

    private async Task FinishAsync()
    {
        if (!host.HasData)
        {
            await access.SaveEtcdAddressesAsync();
        }

        var reading = await ReadWhenServingAsync();
        if (reading.IsSynchronous && reading.Copies.Length > 1)
        {
            // A failover needs a standby that the leader has recorded as synchronous.
            await Waiting.UntilAsync(
                async () =>
                    (await access.ReadStateAsync()).Sync.Voters.IsEmpty ? "No standby is synchronous yet." : null,
                SyncTimeout
            );
        }

        var isThird =
            host is { HasData: true, Stage: HostStage.Joining } && reading.Copies.Length >= CopiesForStrictMode;
        if (isThird && reading.IsSynchronous && reading.GetSetting(ClusterReading.StrictKey) is null)
        {
            await AgentService.ControlAsync("edit-config", "--set", $"{ClusterReading.StrictKey}=true", "--force");
            _hasMadeStrict = true;
        }

        await ClusterOutcome.VerifyAsync(host, access);
        host.Save(HostStage.Member);
    }

    /// <summary>A new standby restarts once if it copies a logical slot, and does not count meanwhile.</summary>
    private async Task<ClusterReading> ReadWhenServingAsync()
    {
        ClusterReading? reading = null;
        await Waiting.UntilAsync(
            async () =>
            {
                reading = await access.ReadAsync();
                return !host.HasData || reading.Copies.Contains(host.Name) ? null : $"{host.Name} does not stream.";
            },
            SyncTimeout,
            AgentService.Unit
        );
        return reading!; // The wait reads at least once.
    }

    private string DescribeRole(ClusterReading reading)
    {
        var name = new NodeName(host.Name);
        return (
            host.HasData,
            reading.Primary == name,
            reading.State.Sync.Voters.Contains(host.Name, StringComparer.OrdinalIgnoreCase)
        ) switch
        {
            (false, _, _) => "a witness",
            (_, true, _) => "the primary",
            (_, _, true) => "a synchronous standby",
            _ => "a standby",
        };
    }
}
