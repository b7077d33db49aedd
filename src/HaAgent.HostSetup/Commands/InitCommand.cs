using System.Text.RegularExpressions;
using HaAgent.HostSetup.Certificates;
using HaAgent.HostSetup.Clusters;
using HaAgent.HostSetup.Local;
using HaAgent.HostSetup.Servers;

namespace HaAgent.HostSetup.Commands;

/// <summary>The command line of <c>haagent init</c>.</summary>
internal sealed record InitRequest(string Cluster, string? Name, string? Address, string? Database)
{
    public bool Adopts { get; init; }

    /// <summary>The server to adopt, such as <c>17/main</c>; null if the host has only one.</summary>
    public string? Server { get; init; }

    public bool MayReplaceCertificate { get; init; }
}

/// <summary><c>haagent init</c>: creates a cluster of one host, with a new server or an existing one.</summary>
internal sealed partial class InitCommand(InitRequest request, SetupPlan plan)
{
    private static readonly string[] ReservedNames =
    [
        "postgres",
        "replicator",
        "rewinder",
        "operator",
        "public",
        "none",
        "template0",
        "template1",
    ];

    public async Task RunAsync()
    {
        Validate();
        await HostShell.WaitForHandoverAsync();
        var saved = HostState.Find();
        if (
            saved is not null
            && (
                saved.Stage is not (HostStage.Creating or HostStage.Reverting or HostStage.Member)
                || !IsSameRequest(saved)
            )
        )
        {
            throw saved.RefuseOther();
        }

        if (saved is { Stage: HostStage.Reverting })
        {
            plan.Add(
                "Put the server back as it was before the failed adoption.",
                new ServerAdoption(saved).RevertAsync
            );
            await plan.RunAsync();
            throw new SetupException("The previous adoption has failed. Run the command again for another attempt.");
        }

        var host = saved ?? (request.Adopts ? await ServerAdoption.ChooseAsync(request, plan) : await ChooseNewAsync());
        var authority = File.Exists(HostFiles.Authority)
            ? ClusterAuthority.Load()
            : ClusterAuthority.Create(request.Cluster, DateTimeOffset.UtcNow);
        await using var access = new ClusterAccess(host, authority, EtcdAddresses.Read(host));
        if (host.Stage == HostStage.Creating)
        {
            await PlanCreationAsync(host, access);
        }

        plan.Add(ClusterOutcome.DescribeTest(host), () => VerifyAsync(host, access));
        if (await RunPlanAsync(host))
        {
            var reading = await access.ReadAsync();
            ClusterOutcome.Print($"{reading.Primary} is the primary of {host.Cluster.Name}.", host.Cluster, reading);
            await TokenCommand.PrintAsync(host, access, "join", count: 2);
        }
    }

    private void Validate()
    {
        if (!ValidCluster().IsMatch(request.Cluster))
        {
            throw new SetupException(
                $"'{request.Cluster}' cannot name a cluster. Use up to 40 ASCII letters, digits, '-' and '_', and begin with a letter."
            );
        }

        if (request.Database is { } name && (!ValidDatabase().IsMatch(name) || ReservedNames.Contains(name)))
        {
            throw new SetupException(
                $"'{name}' cannot name the database and its user. Use lower-case ASCII letters, digits and '_', and no reserved name."
            );
        }
    }

    private bool IsSameRequest(HostState saved) =>
        saved.InvitationId is null
        && saved.Cluster.Name == request.Cluster
        && saved.Cluster.IsAdopted == request.Adopts
        && saved.Cluster.Database == (request.Database ?? saved.Cluster.Database)
        && (request.Server is null || request.Server == $"{saved.Server}")
        && saved.Name == (request.Name ?? saved.Name)
        && saved.Address == (request.Address ?? saved.Address);

    private async Task<HostState> ChooseNewAsync()
    {
        var cluster = new ClusterProfile(
            request.Cluster,
            HostNetwork.PostgresPort,
            request.Database ?? "app",
            ListensEverywhere: true,
            CertificateNames: []
        );
        var host = HostState.Create(
            request.Name,
            HostNetwork.ChooseAddress(request.Address),
            cluster,
            HostStage.Creating
        );
        await NewHostChecks.RequireUnusedAsync(host);
        if (MemberData.Exists(host.DataDirectory))
        {
            throw new SetupException(
                $"{host.DataDirectory} holds data. Choose another name, or move {Path.GetDirectoryName(host.DataDirectory)} away."
            );
        }

        const string Remedy = "To make it the cluster's first member, add --adopt.";
        var hasRunningServer = await DistributionServers.PlanReplacementAsync(plan, cluster.Port, Remedy);
        Array.ForEach(NewHostChecks.GetPorts(host, hasRunningServer), port =>
            HostNetwork.Listen(host.Address, port).Dispose()
        );
        return host;
    }

    private async Task PlanCreationAsync(HostState host, ClusterAccess access)
    {
        plan.Add("Create the passwords and the certificates.", async () =>
        {
            host.Save();
            await ClusterPasswords.GenerateAsync(host.Cluster);
            await HostCertificates.InstallAsync(host, access.Authority);
        });
        plan.Add("Start etcd, with TLS and authentication.", () => access.CreateEtcdAsync($"haagent-{host.Id}"));
        if (host.Cluster.Database is not { } database)
        {
            await new ServerAdoption(host).PlanAsync(plan, access);
            return;
        }

        var version = PostgresPrograms.FindNewest();
        plan.Add(
            $"Start the agent, which creates a server with PostgreSQL {version} in {host.DataDirectory}.",
            async () =>
            {
                await AgentService.ConfigureAsync(host, () => Task.FromResult(AgentFile.CreateFirst(host, version)));
                await AgentService.StartAsync();
                await ClusterOutcome.WaitForPrimaryAsync(access);
            }
        );
        plan.Add($"Create the database and the user {database}, and test their login.", async () =>
        {
            await ClusterLogins.CreateApplicationAsync(host.Cluster, database);
            await SqlShell.Primary([host.Address], host.Cluster.Port, database, database).QueryAsync("SELECT");
        });
    }

    private static async Task VerifyAsync(HostState host, ClusterAccess access)
    {
        await ClusterOutcome.VerifyAsync(host, access);
        host.Save(HostStage.Member);
    }

    private async Task<bool> RunPlanAsync(HostState host)
    {
        try
        {
            return await plan.RunAsync();
        }
        catch (Exception e)
            when (SetupException.IsExpected(e)
                && plan.HasBegun
                && host is { Stage: HostStage.Creating, Cluster.IsAdopted: true }
            )
        {
            await Console.Error.WriteLineAsync(
                $"{e.Message}\nThe adoption has failed, so the server is being put back."
            );
            await new ServerAdoption(host).RevertAsync();
            throw new SetupException($"The adoption has failed. {host.Server?.Unit} runs the server as before.");
        }
    }

    [GeneratedRegex(@"\A[A-Za-z][A-Za-z0-9_-]{0,39}\z")]
    private static partial Regex ValidCluster();

    [GeneratedRegex(@"\A(?!pg_)[a-z_][a-z0-9_]{0,62}\z")]
    private static partial Regex ValidDatabase();
}
