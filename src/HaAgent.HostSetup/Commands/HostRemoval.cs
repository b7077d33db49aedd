using System.Net.Sockets;
using HaAgent.HostSetup.Clusters;
using HaAgent.HostSetup.Etcd;
using HaAgent.HostSetup.Local;
using HaAgent.HostSetup.Servers;
using HaAgent.Model.Values;
using HaAgent.Platform.Network;

namespace HaAgent.HostSetup.Commands;

/// <summary>The command line of <c>haagent remove-host</c>.</summary>
/// <param name="IsLocal">Whether to erase this host without asking the cluster.</param>
internal sealed record RemovalRequest(string Name, bool IsSwitchedOff, bool EndsStrictMode, bool IsLocal);

/// <summary><c>haagent remove-host</c>: removes this host, or another one that is switched off.</summary>
internal sealed class HostRemoval(RemovalRequest request, SetupPlan plan)
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ExpiryTimeout = TimeSpan.FromMinutes(2);

    public async Task RunAsync()
    {
        if (request.IsLocal)
        {
            await EraseWithoutClusterAsync();
            return;
        }

        var isSelf = HostState.Find()?.Name == request.Name;
        var host = isSelf
            ? HostState.Require(HostStage.Joining, HostStage.Removing, HostStage.Forgotten, HostStage.Removed)
            : HostState.Require();
        if (isSelf == request.IsSwitchedOff || !(isSelf || host.HasData))
        {
            throw new SetupException(
                $"If {request.Name} is running, run this command there, without options. If it is lost, run it on another data member, with --switched-off."
            );
        }

        // A join saves the CA's key before it registers the host. In any other stage, a missing key is an error.
        var isUnregistered = host.Stage == HostStage.Joining && !File.Exists(HostFiles.Authority);
        if (host.Stage == HostStage.Removed || isUnregistered)
        {
            await EraseAsync(host);
            return;
        }

        await using var access = ClusterAccess.Open(host);
        var reading = await access.BeginChangeAsync(plan);
        var removed = Array.Find(reading.Hosts, record => isSelf ? record.Id == host.Id : record.Name == request.Name);
        if (removed is not null && host.Stage == HostStage.Forgotten)
        {
            plan.Add("End the access of this host to etcd.", async () =>
            {
                await access.Accounts.DeleteAsync(removed.EtcdUser);
                await access.UnregisterAsync(removed);
            });
            await EraseAsync(host);
        }
        else if (removed is not null)
        {
            await RemoveAsync(host, access, reading, removed);
        }
        else if (isSelf)
        {
            await EraseAsync(host);
        }
        else
        {
            var names = string.Join(", ", reading.Hosts.Select(record => record.Name));
            throw new SetupException($"{request.Name} is unknown, or has already been removed. The hosts are {names}.");
        }
    }

    private async Task RemoveAsync(HostState host, ClusterAccess access, ClusterReading reading, HostRecord removed)
    {
        var isSelf = removed.Id == host.Id;
        if (!isSelf)
        {
            reading.RequireIncluded(host);
            reading = await RequireLostAsync(host, access, reading, removed);
        }

        CheckProtection(reading, removed);
        var member = reading.Roster.Find(removed.Address);
        var removeMember = member is null
            ? null
            : new EtcdMembership(access.Etcd, reading.Roster, plan).PrepareRemoval(member);
        if (request.EndsStrictMode && reading.IsStrict && host.HasData)
        {
            plan.Add("Turn strict mode off.", () =>
                AgentService.ControlAsync("edit-config", "--set", $"{ClusterReading.StrictKey}=null", "--force")
            );
        }

        if (isSelf)
        {
            plan.Add("Take this host out of service. If this command is interrupted, run it again.", () =>
                StopAsync(host, access)
            );
        }
        else
        {
            plan.Add($"End the access of {removed.Name} to etcd.", () => access.Accounts.DeleteAsync(removed.EtcdUser));
        }

        // A host that never got as far as its agent has no configuration for haagentctl, and nothing to release.
        if (removed.HasData && File.Exists(HostFiles.Configuration))
        {
            plan.Add($"Release the WAL that is retained for {removed.Name}.", () => ForgetAsync(access, removed));
        }

        if (removeMember is not null)
        {
            plan.Add($"Remove {removed.Name} from etcd.", removeMember);
        }

        plan.Add(ClusterOutcome.DescribeTest(host), async () =>
        {
            await FinishAsync(host, access, removed);
            reading = await access.ReadAsync();
        });
        if (isSelf)
        {
            plan.Add("Erase the cluster's secrets on this host.", () => HostEraser.EraseAsync(host));
        }

        if (await plan.RunAsync())
        {
            var headline = isSelf
                ? await DescribeErasedAsync(host)
                : $"{removed.Name} is removed. Its disk still holds the CA key, so run 'haagent rekey' if others may read it.";
            ClusterOutcome.Print(headline, host.Cluster, reading);
        }
    }

    /// <returns>A reading from after the expiry of the host's member key.</returns>
    private static async Task<ClusterReading> RequireLostAsync(
        HostState host,
        ClusterAccess access,
        ClusterReading reading,
        HostRecord removed
    )
    {
        int[] ports = [HostNetwork.ApiPort, HostNetwork.EtcdPeerPort, host.Cluster.Port];
        var results = await Task.WhenAll(
            ports.Select(port => TcpProbe.ConnectAsync(removed.Address, port, ProbeTimeout, CancellationToken.None))
        );

        // The port of PostgreSQL alone may belong to the packaged server of a host that replaces the lost one.
        var isMember = reading.State.FindMember(new(removed.Name)) is not null;
        if (results.AsSpan(0, isMember ? 3 : 2).IndexOf(SocketError.Success) is >= 0 and var index)
        {
            throw new SetupException(
                $"{removed.Name} responds on port {ports[index]}. Run 'haagent remove-host {removed.Name}' there, or switch it off."
            );
        }

        // A host that only this one cannot reach still renews its key.
        await WaitUntilUnlistedAsync(access, removed);
        reading = await access.ReadAsync();
        return reading.Primary.IsNone
            ? throw new SetupException("The cluster has no primary. Wait for the failover, or run 'haagentctl why'.")
            : reading;
    }

    /// <summary>Refuses a removal that blocks writes, and announces one that weakens the cluster.</summary>
    private void CheckProtection(ClusterReading reading, HostRecord removed)
    {
        var copies = reading.Copies.Count(name => name != removed.Name);
        if (removed.HasData && reading.DataHosts.Length == 1)
        {
            throw new SetupException(
                $"{removed.Name} is the last data member. To run its server without a cluster, remove the other hosts, and run 'haagent leave'."
            );
        }

        if (copies == 0 || reading.Primary.IsNone)
        {
            throw new SetupException(
                "No other member is the primary or streams from it. If that lasts, run 'haagentctl why'."
            );
        }

        plan.Warn($"{removed.Name} ({removed.Address}) will be removed from the cluster.");
        var staysStrict = reading.IsStrict && !request.EndsStrictMode;
        if (removed.HasData && staysStrict && copies == 1)
        {
            throw new SetupException(
                "No standby would be left, so strict mode would block all commits. Join a host first, or add --no-strict."
            );
        }

        if (reading.IsStrict && request.EndsStrictMode)
        {
            plan.Warn("Strict mode will be off: while no standby is up, commits exist on one host only.");
        }

        if (removed.HasData && staysStrict && copies == 2)
        {
            plan.Warn(
                "Two data members remain in strict mode: writes stop while either is down. --no-strict turns it off."
            );
        }
        else if (removed.HasData && copies == 1)
        {
            plan.Warn("No standby remains: commits will exist on one host only.");
        }
    }

    private static async Task StopAsync(HostState host, ClusterAccess access)
    {
        await access.SaveEtcdAddressesAsync();
        host.Save(HostStage.Removing);
        await WaitForOperationAsync(access);
        var state = await access.ReadStateAsync();
        var name = new NodeName(host.Name);
        var isServing = state.LeaderName == name || state.FindMember(name) is { IsStreaming: true };
        if (isServing && !state.Operations.State.IsDrained(name) && await HostShell.IsActiveAsync(AgentService.Unit))
        {
            try
            {
                // The quorum has been checked for the time after this host has left etcd.
                await AgentService.ControlAsync("drain", host.Name, "--allow-quorum-loss", "--force");
            }
            catch (SetupException)
            {
                host.Save();
                throw;
            }
        }

        await AgentService.DisableAsync();
    }

    private static Task WaitForOperationAsync(ClusterAccess access) =>
        Waiting.UntilAsync(
            async () =>
                (await access.ReadStateAsync()).Operations.Last is { IsOpen: true }
                    ? "An operation is in progress."
                    : null,
            ExpiryTimeout
        );

    private static Task WaitUntilUnlistedAsync(ClusterAccess access, HostRecord removed) =>
        Waiting.UntilAsync(
            async () =>
                (await access.ReadStateAsync()).FindMember(new(removed.Name)) is null
                    ? null
                    : $"The agent of {removed.Name} still has its key in etcd.",
            ExpiryTimeout
        );

    private static async Task ForgetAsync(ClusterAccess access, HostRecord removed)
    {
        await WaitUntilUnlistedAsync(access, removed);
        await AgentService.ForgetAsync(removed.Name);
    }

    /// <summary>Deletes the host record last, because a repeated command needs it to resume.</summary>
    private static async Task FinishAsync(HostState host, ClusterAccess access, HostRecord removed)
    {
        if (File.Exists(HostFiles.Configuration))
        {
            await access.SaveEtcdAddressesAsync();
            await AgentService.AnnounceEtcdChangeAsync(host.Cluster.Name);
        }

        // With its user deleted, a repeated command on this host could no longer run haagentctl.
        if (removed.Id == host.Id)
        {
            host.Save(HostStage.Forgotten);
        }

        await access.Accounts.DeleteAsync(removed.EtcdUser);
        await access.UnregisterAsync(removed);
        await ClusterOutcome.VerifyAsync(host, access);
        await access.EndChangeAsync();
        if (removed.Id == host.Id)
        {
            host.Save(HostStage.Removed);
        }
    }

    /// <summary>For a copy of a host, and for a host whose cluster is gone or no longer admits it.</summary>
    private async Task EraseWithoutClusterAsync()
    {
        var host = HostState.Read();
        if (host?.Name != request.Name)
        {
            throw new SetupException($"This host has no setup with the name {request.Name}.");
        }

        if (host.IsOnOwnMachine && File.Exists(HostFiles.Authority) && await IsInWorkingClusterAsync(host))
        {
            throw new SetupException($"{host.Name} is a host of a working cluster. Remove it without --local.");
        }

        plan.Warn(
            "This does not remove the host from the cluster. If it is still a member, the cluster sees a host failure."
        );
        await EraseAsync(host);
    }

    private static async Task<bool> IsInWorkingClusterAsync(HostState host)
    {
        try
        {
            await using var access = ClusterAccess.Open(host);
            var reading = await access.ReadAsync();
            return reading.Includes(host) && !reading.Primary.IsNone;
        }
        catch (SetupException)
        {
            return false;
        }
    }

    private async Task EraseAsync(HostState host)
    {
        plan.Warn($"The services of {host.Name} will be stopped, and the cluster's secrets erased.");
        plan.Add("Stop the services, and erase the cluster's secrets on this host.", () =>
        {
            host.Save(HostStage.Removed);
            return HostEraser.EraseAsync(host);
        });
        if (await plan.RunAsync())
        {
            Console.WriteLine(await DescribeErasedAsync(host));
        }
    }

    private static async Task<string> DescribeErasedAsync(HostState host)
    {
        var text = $"{host.Name} is removed, and its secrets are erased.";
        if (!host.HasData)
        {
            return text;
        }

        // The agent of a paused cluster leaves its server running.
        var mayRun = File.Exists($"{host.DataDirectory}/postmaster.pid");
        var problem = mayRun ? await MemberData.FindRunningServerAsync(host.DataDirectory) : null;
        return $"{text} {problem ?? $"Its data remains in {host.DataDirectory}."}";
    }
}
