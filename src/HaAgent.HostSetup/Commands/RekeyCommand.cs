using HaAgent.HostSetup.Certificates;
using HaAgent.HostSetup.Clusters;
using HaAgent.HostSetup.Etcd;
using HaAgent.HostSetup.Invitations;
using HaAgent.HostSetup.Local;
using HaAgent.HostSetup.Servers;

namespace HaAgent.HostSetup.Commands;

/// <summary>
/// <c>haagent rekey</c>: replaces the CA. In the first round, each host gets the new CA and trusts both. In the second,
/// each host stops trusting the old one.
/// </summary>
internal sealed class RekeyCommand(JoinToken? token, bool finishes, SetupPlan plan)
{
    public async Task RunAsync()
    {
        var host = HostState.Require();
        await using var access = ClusterAccess.Open(host);
        var reading = await access.BeginChangeAsync(plan);
        reading.RequireIncluded(host);
        reading.Roster.RequireOthersUp(host.Address);
        var authority = await ChooseAuthorityAsync(host, access.Authority, reading);
        await using var next = new ClusterAccess(host, authority, EtcdAddresses.Read(host));
        plan.Add(finishes ? "Stop trusting the old CA." : "Install the new CA and new certificates.", () =>
            HostCertificates.InstallAsync(host, authority)
        );
        if (host.HasEtcd)
        {
            plan.Add("Restart etcd, which loads a CA only at its start.", () =>
                new EtcdMembership(access.Etcd, reading.Roster, plan).RestartAsync(EtcdService.Of(host))
            );
        }

        if (host.HasData)
        {
            plan.Add(
                finishes
                    ? "Reload the agent and PostgreSQL, and end the sessions of the cluster's users."
                    : "Reload the agent and PostgreSQL.",
                () => ReloadAsync(host)
            );
        }

        plan.Add(ClusterOutcome.DescribeTest(host), async () =>
        {
            await next.RegisterAsync();
            await ClusterOutcome.VerifyAsync(host, next);
        });
        if (await plan.RunAsync())
        {
            await PrintNextStepAsync(host, next);
        }
    }

    private async Task<ClusterAuthority> ChooseAuthorityAsync(
        HostState host,
        ClusterAuthority current,
        ClusterReading reading
    )
    {
        var others = Array.FindAll(reading.Hosts, record => record.Id != host.Id);
        if (finishes && !current.HasPredecessor)
        {
            throw new SetupException(
                "This host has the cluster's first CA. Begin with 'haagent rekey', or use a token from it."
            );
        }

        if (finishes)
        {
            var behind = Array.Find(reading.Hosts, record => record.Authority != current.Fingerprint);
            return behind is null
                ? current.WithoutPrevious()
                : throw new SetupException(
                    $"{behind.Name} and this host do not use the same CA yet. Run 'haagent rekey TOKEN' on each host that has the old one."
                );
        }

        if (token is not null)
        {
            return await FetchAsync(token, current);
        }

        await TokenCommand.RequireAgentAsync(host);
        if (current.TrustsPrevious)
        {
            return current;
        }

        if (Array.Find(others, record => record.Authority != current.Fingerprint) is { } ahead)
        {
            throw new SetupException(
                $"{ahead.Name} has already begun a rekey. Run 'haagent rekey' there, and use its token here."
            );
        }

        plan.Warn(
            $"Each host must then run two commands, which restart its etcd. The hosts are {string.Join(", ", reading.Hosts.Select(record => record.Name))}."
        );
        return current.CreateSuccessor(host.Cluster.Name, DateTimeOffset.UtcNow);
    }

    private async Task<ClusterAuthority> FetchAsync(JoinToken given, ClusterAuthority current)
    {
        if (given.Fingerprint == current.Fingerprint)
        {
            return current;
        }

        var client = await InvitationClient.ConnectAsync(given);
        await client.ReadOfferAsync();
        if (plan.IsDryRun)
        {
            return current;
        }

        var fetched = ClusterAuthority.Parse((await client.ClaimAsync()).Authority);
        return fetched.Succeeds(current)
            ? fetched
            : throw new SetupException("The token is not from a rekey of this cluster.");
    }

    /// <summary>
    /// A session outlasts the certificate with which it has logged in. Members connect again by themselves.
    /// </summary>
    private async Task ReloadAsync(HostState host)
    {
        await AgentService.ControlAsync("reload", host.Cluster.Name, host.Name, "--force");
        var shell = SqlShell.Local(host.Cluster.Port);
        await shell.QueryAsync("SELECT pg_reload_conf(), pg_sleep(1)");
        if (finishes)
        {
            var users =
                $"'{host.Cluster.Replicator}', '{host.Cluster.Rewinder}'{(host.Cluster.IsAdopted ? "" : ", 'postgres'")}";
            await shell.QueryAsync(
                $"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename IN ({users}) AND client_addr IS NOT NULL"
            );
        }
    }

    private async Task PrintNextStepAsync(HostState host, ClusterAccess access)
    {
        var reading = await access.ReadAsync();
        var behind = reading.Hosts.Count(record => record.Authority != access.Authority.Fingerprint);
        if (finishes)
        {
            ClusterOutcome.Print(
                $"{host.Name} trusts only the new CA. The old one is useless once all hosts have finished.",
                host.Cluster,
                reading
            );
            return;
        }

        Console.WriteLine($"\n{host.Name} uses the new CA, and still trusts the old one.");
        if (token is null && behind > 0)
        {
            await TokenCommand.PrintAsync(host, access, "rekey", behind);
        }

        Console.WriteLine(
            $"{(behind > 0 ? "When all hosts have the new CA" : "Now")}, run 'haagent rekey --finish' on each host, one at a time."
        );
    }
}
