using System.Net.Sockets;
using HaAgent.HostSetup.Certificates;
using HaAgent.HostSetup.Clusters;
using HaAgent.HostSetup.Invitations;
using HaAgent.HostSetup.Local;
using HaAgent.HostSetup.Servers;
using HaAgent.Model.Values;

namespace HaAgent.HostSetup.Commands;

/// <summary>The command line of <c>haagent join</c>.</summary>
/// <param name="Token">Null to continue an interrupted join, or to repair this host's member of etcd.</param>
internal sealed record JoinRequest(JoinToken? Token, string? Name, bool IsWitness, bool HasEtcd, bool SetsDataAside);

/// <summary><c>haagent join</c>: checks a host and its invitation, and gives the host the cluster's secrets.</summary>
internal sealed class JoinCommand(JoinRequest request, SetupPlan plan)
{
    public async Task RunAsync()
    {
        await HostShell.WaitForHandoverAsync();
        var saved = HostState.Find();
        var isResumable = saved is { Stage: HostStage.Joining or HostStage.Member } && File.Exists(HostFiles.Authority);
        if (isResumable && (request.Token is null || request.Token.InvitationId == saved!.InvitationId))
        {
            await ResumeAsync(saved!);
        }
        else if (request.Token is not { } token)
        {
            throw saved is null or { Stage: HostStage.Joining }
                ? new SetupException("Give a token. 'haagent token' on a data member prints one.")
                : saved.RefuseOther();
        }
        else if (isResumable && !request.SetsDataAside)
        {
            throw new SetupException(
                $"{saved!.RefuseOther().Message} If it has returned after a removal or a recovery, add --set-data-aside."
            );
        }
        else
        {
            await JoinAsync(
                token,
                saved is null or { Stage: HostStage.Joining } || request.SetsDataAside
                    ? saved
                    : throw saved.RefuseOther()
            );
        }
    }

    private async Task ResumeAsync(HostState host)
    {
        await using var access = ClusterAccess.Open(host);
        var reading = await access.BeginChangeAsync(plan);
        if (host.Stage == HostStage.Member)
        {
            reading.RequireIncluded(host);
        }

        RequireUnique(host, reading);
        await new HostAdmission(host, access, plan).RunAsync(reading);
    }

    /// <param name="earlier">The setup that this host has, and gives up.</param>
    private async Task JoinAsync(JoinToken token, HostState? earlier)
    {
        var client = await InvitationClient.ConnectAsync(token);
        var (offer, address) = await client.ReadOfferAsync();
        if (!HostNetwork.IsLocal(address))
        {
            throw new SetupException(
                $"{token.Address} sees this host as {address}. The hosts must reach each other without address translation."
            );
        }

        var host = HostState.Create(request.Name, address, offer.Cluster, HostStage.Joining) with
        {
            HasData = !request.IsWitness,
            HasEtcd = request.HasEtcd,
            InvitationId = token.InvitationId,
            PostgresVersion = offer.Server.Version,
        };
        await CheckHostAsync(host, earlier, offer, client);
        if (plan.IsDryRun)
        {
            plan.Add(
                $"Use up the token, check the hosts of {offer.Cluster.Name}, and join it as {host.Name} ({address}).",
                () => Task.CompletedTask
            );
            await plan.RunAsync();
            return;
        }

        var secrets = await client.ClaimAsync();
        await using var access = new ClusterAccess(host, ClusterAuthority.Parse(secrets.Authority), offer.Etcd);
        var reading = await access.BeginChangeAsync(plan);
        if (earlier is not null && reading.Includes(earlier))
        {
            throw new SetupException(
                $"This host is a member of {offer.Cluster.Name}. To replace its data, run 'haagentctl reinit'."
            );
        }

        RequireUnique(host, reading);
        plan.Add("Save the cluster's secrets.", async () =>
        {
            host.Save();
            await (host.HasData ? ClusterPasswords.SaveAsync(secrets.Passwords) : Task.CompletedTask);
            await EtcdAddresses.WriteAsync(host, reading.Roster.Members.Select(peer => peer.ClientUrl));

            // This file comes last, because a repeated command needs no token if it exists.
            HostFiles.Write(HostFiles.Authority, access.Authority.ToPem(), HostFiles.Private);
            InvitationClient.ForgetClaim();
        });
        await new HostAdmission(host, access, plan).RunAsync(reading);
    }

    /// <summary>Makes the checks that do not use up the token, and plans the removal of what is in the way.</summary>
    private async Task CheckHostAsync(
        HostState host,
        HostState? earlier,
        InvitationOffer offer,
        InvitationClient client
    )
    {
        if (earlier is null)
        {
            await NewHostChecks.RequireUnusedAsync(host);
        }
        else if (File.Exists(HostFiles.Authority))
        {
            plan.Warn(
                $"The services of this host will be stopped, and its setup for {earlier.Cluster.Name} will be erased."
            );
            plan.Add("Stop the services, and erase the earlier setup.", () => HostEraser.EraseAsync(earlier));
        }

        var hasRunningServer = false;
        if (host.HasData)
        {
            await offer.Server.RequireAsync(request.SetsDataAside);
            var remedy = request.SetsDataAside ? null : "To stop it, and keep its data unused, add --set-data-aside.";
            hasRunningServer = await DistributionServers.PlanReplacementAsync(plan, host.Cluster.Port, remedy);
            PlanEmptyDirectories(host, offer.Server.Tablespaces);
        }

        var listeners = new List<TcpListener>();
        try
        {
            // The services of an earlier setup still have their ports.
            int[] ports = earlier is null ? NewHostChecks.GetPorts(host, hasRunningServer: false) : [];
            var free = ports.Except(
                hasRunningServer && HostNetwork.IsListening(host.Address, host.Cluster.Port) ? [host.Cluster.Port] : []
            );
            listeners.AddRange(free.Select(port => HostNetwork.Listen(host.Address, port)));
            await client.RequireReachableAsync(ports);
        }
        finally
        {
            listeners.ForEach(listener => listener.Dispose());
        }
    }

    private void PlanEmptyDirectories(HostState host, string[] tablespaces)
    {
        var hasData = MemberData.Exists(host.DataDirectory);
        if (hasData && !request.SetsDataAside)
        {
            throw new SetupException(
                $"{host.DataDirectory} holds data. To rename it, and copy the cluster's data, add --set-data-aside."
            );
        }

        var suffix = Enumerable
            .Range(1, int.MaxValue)
            .Select(number => $"before-join-{number}")
            .First(name => !tablespaces.Append(host.DataDirectory).Any(path => HostFiles.HasEntries($"{path}.{name}")));
        foreach (var path in tablespaces.Where(HostFiles.HasEntries))
        {
            plan.Warn($"The tablespace {path} will be kept in {path}.{suffix}.");
            plan.Add($"Set {path} aside.", async () =>
            {
                var servers = (await DistributionServers.ListAsync()).Select(listed => listed.Server.DataDirectory);
                await MemberData.SetTablespaceAsideAsync(path, suffix, servers.Append(host.DataDirectory));
            });
        }

        if (hasData)
        {
            plan.Warn(
                $"The data will be kept in {host.DataDirectory}.{suffix}. It may have commits that the cluster lacks."
            );
            plan.Add("Set the data aside.", () => MemberData.SetAsideAsync(host.DataDirectory, suffix));
        }
    }

    /// <summary>Names that differ only in case or punctuation would share a replication slot.</summary>
    private static void RequireUnique(HostState host, ClusterReading reading)
    {
        var slot = new NodeName(host.Name).ToSlotName();
        var rival = Array.Find(reading.Hosts, other =>
            other.Id != host.Id && (other.Address == host.Address || new NodeName(other.Name).ToSlotName() == slot)
        );
        if (rival is not null)
        {
            throw new SetupException(
                $"The cluster already has {rival.Name} at {rival.Address}. If this host replaces it, run "
                    + $"'haagent remove-host {rival.Name} --switched-off' on a data member first. Otherwise give another --name."
            );
        }

        if (!reading.Includes(host) && reading.State.Members.Any(member => member.Name.ToSlotName() == slot))
        {
            throw new SetupException(
                $"The cluster already has a member with the name {host.Name}. Give another --name."
            );
        }
    }
}
