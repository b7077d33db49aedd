using System.Text.Json.Nodes;
using HaAgent.HostSetup.Clusters;
using HaAgent.HostSetup.Local;
using HaAgent.HostSetup.Servers;
using HaAgent.Model.Values;
using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Text;

namespace HaAgent.HostSetup.Commands;

/// <summary>The part of <c>init --adopt</c> that moves a server from the distribution's service to the agent.</summary>
internal sealed class ServerAdoption(HostState host)
{
    private const string SavedDirectory = "/etc/haagent/before-adoption";
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(2);

    private readonly DistributionServer _server = host.Server
        ?? throw new SetupException($"{HostFiles.State} names no server.");

    private string HbaFile => $"{_server.ConfigDirectory}/pg_hba.conf";

    private string BaseFile => $"{_server.ConfigDirectory}/postgresql.base.conf";

    /// <summary>The files that the handover or the agent changes, in the order in which they are restored.</summary>
    private string[] ChangedFiles =>
        [
            $"{_server.ConfigDirectory}/postgresql.conf",
            HbaFile,
            $"{_server.DataDirectory}/postgresql.auto.conf",
            _server.StartFile,
        ];

    /// <summary>
    /// Whether the handover or the agent has changed a file. Until then, an operator may still edit the server's files,
    /// so what an interrupted command has saved or read is outdated.
    /// </summary>
    private bool HasChangedFiles =>
        File.Exists(HostFiles.Configuration) && (DistributionServers.WasStopped(_server) || File.Exists(BaseFile));

    /// <summary>Finds the server, and checks that it can be adopted.</summary>
    /// <exception cref="SetupException">It cannot.</exception>
    public static async Task<HostState> ChooseAsync(InitRequest request, SetupPlan plan)
    {
        var (listedServer, port, _) = await FindServerAsync(request.Server);
        var facts = await AdoptionFacts.ReadAsync(port);
        var server = listedServer with { DataDirectory = facts.DataDirectory };
        var cluster = new ClusterProfile(
            request.Cluster,
            port,
            Database: null,
            facts.ListensEverywhere,
            CertificateNames: []
        );
        var host = HostState.Create(
            request.Name,
            HostNetwork.ChooseAddress(request.Address),
            cluster,
            HostStage.Creating
        ) with
        {
            Server = server,
        };
        await NewHostChecks.RequireUnusedAsync(host);
        if (
            File.Exists($"{server.ConfigDirectory}/postgresql.base.conf")
            || File.Exists($"{server.DataDirectory}/patroni.dynamic.json")
        )
        {
            throw new SetupException(
                $"The server {server} has the files of Patroni or of another agent. Migrate that cluster instead."
            );
        }

        if (facts.FindRefusal(server, host.Address, request.MayReplaceCertificate) is { } refusal)
        {
            throw new SetupException(refusal);
        }

        Array.ForEach(NewHostChecks.GetPorts(host, hasRunningServer: true), free =>
            HostNetwork.Listen(host.Address, free).Dispose()
        );
        plan.Warn(
            $"Found PostgreSQL {server.Version} in {server.DataDirectory}. Its data, settings, slots and logins are kept."
        );
        plan.Warn(
            "Commits will wait for a standby once one has joined. The server restarts once, with the cluster's certificate"
                + (facts.ListensOn(host.Address) ? "." : $", and then also listens on {host.Address}.")
        );
        return host;
    }

    public async Task PlanAsync(SetupPlan plan, ClusterAccess access)
    {
        // The handover ends by enabling the agent.
        var isPrepared = HasChangedFiles;
        var isHandedOver =
            isPrepared && await HostShell.ReadPropertyAsync(AgentService.Unit, "UnitFileState") == "enabled";
        if (!isPrepared)
        {
            plan.Add(
                $"Save the server's files in {SavedDirectory}, and create the roles for replication.",
                PrepareAsync
            );
        }

        plan.Add($"Hand the server from {_server.Unit} to the agent.", async () =>
        {
            await AgentService.ConfigureAsync(host, ComposeAsync);
            await (isHandedOver ? AgentService.StartAsync() : HandOverAsync());
            await Waiting.UntilAsync(() => FindStartObstacleAsync(access), StartTimeout, AgentService.Unit);
        });
    }

    /// <summary>Puts the server back as it was, and erases the cluster. Each part can be repeated.</summary>
    public async Task RevertAsync()
    {
        host.Save(HostStage.Reverting);
        await AgentService.DisableAsync();
        var shell = SqlShell.Local(host.Cluster.Port);
        if (HasChangedFiles)
        {
            await RestoreFilesAsync();
        }

        await HostShell.SystemctlAsync("daemon-reload");
        if ((await shell.TryAsync("SELECT")).Problem is not null)
        {
            await HostShell.SystemctlAsync("restart", _server.Unit);
        }

        await Waiting.UntilAsync(shell.FindCommitProblemAsync, StartTimeout, _server.Unit);
        await ClusterLogins.DropAsync(host.Cluster);
        await HostEraser.EraseAsync(host);
    }

    /// <param name="name">Null if only one server may be running.</param>
    private static async Task<ListedServer> FindServerAsync(string? name)
    {
        var running = (await DistributionServers.ListAsync()).FindAll(listed => listed.IsRunning);
        if (running.FindAll(listed => name is null || name == $"{listed.Server}") is not [var found])
        {
            throw new SetupException(
                running.Count == 0
                    ? "'pg_lsclusters' shows no running server. Start the one to adopt."
                    : $"The running servers are {string.Join(" and ", running.Select(listed => listed.Server))}. Name one with --server."
            );
        }

        return found.Server.Name.Contains('-', StringComparison.Ordinal)
            ? throw new SetupException(
                $"systemd could not start {found.Server} again, because of the dash in its name. Rename it with 'pg_renamecluster'."
            )
            : found;
    }

    /// <summary>The server is down during this wait, so a failure ends it at once.</summary>
    private async Task<string?> FindStartObstacleAsync(ClusterAccess access)
    {
        var state = await access.ReadStateAsync();
        if (ClusterOutcome.HasPrimary(state))
        {
            return null;
        }

        var hasExited = await HostShell.ReadPropertyAsync(AgentService.Unit, "NRestarts") != "0";
        return hasExited || state.FindMember(new(host.Name)) is { State: PostgresState.StartFailed }
            ? throw new SetupException(
                $"The agent could not start the server.{await HostShell.ReadLogAsync(AgentService.Unit)}"
            )
            : "The agent has not started the server.";
    }

    private async Task PrepareAsync()
    {
        await AgentService.DisableAsync();
        AgentService.Uninstall();
        Directory.CreateDirectory(SavedDirectory, HostFiles.Private | UnixFileMode.UserExecute);
        HostFiles.Delete(HostFiles.List(SavedDirectory));
        foreach (var path in ChangedFiles.Where(File.Exists))
        {
            HostFiles.Write(GetSavedPath(path), LosslessText.ReadFile(path), File.GetUnixFileMode(path));
        }

        await ClusterLogins.CreateAsync(host.Cluster);
    }

    private async Task<JsonObject> ComposeAsync() =>
        (await AdoptionFacts.ReadAsync(host.Cluster.Port)).AddTo(
            AgentFile.CreateFirst(host, _server.Version),
            host,
            _server
        );

    /// <summary>
    /// The new rules are invalid without the cluster's CA, so they are installed only after the shutdown.
    /// </summary>
    private async Task HandOverAsync()
    {
        // A checkpoint shortens the shutdown, during which clients cannot connect.
        await SqlShell.Local(host.Cluster.Port).TryAsync("CHECKPOINT", TimeSpan.FromHours(1));
        var own = ClusterLogins.RemoveRules(host.Cluster, LosslessText.ReadFile(HbaFile));
        var rules = $"{string.Join('\n', ClusterLogins.GetRules(host.Cluster))}\n{own}";
        await HostShell.RunToCompletionAsync([
            .. await DistributionServers.PrepareStopAsync(_server),
            await DistributionServers.StageAsync(HbaFile, rules, File.GetUnixFileMode(HbaFile)),
            ["systemctl", "enable", "--now", "--no-block", AgentService.Unit],
        ]);
    }

    private async Task RestoreFilesAsync()
    {
        var saved = ChangedFiles
            .Where(path => File.Exists(GetSavedPath(path)))
            .Select(path =>
                (
                    Path: path,
                    Content: LosslessText.ReadFile(GetSavedPath(path)),
                    Mode: File.GetUnixFileMode(GetSavedPath(path))
                )
            )
            .ToList();

        // Keep this order: start.conf and postgresql.base.conf tell a repeated command that files are left to restore.
        await MemberData.DeleteAgentFilesAsync(_server.DataDirectory);
        await SystemUser.AsPostgresAsync(() =>
        {
            HostFiles.Delete($"{_server.DataDirectory}/standby.signal");
            saved.ForEach(file => AtomicFile.WriteIfDifferent(file.Path, file.Content, file.Mode));
            HostFiles.Delete(
                ChangedFiles.Except(saved.Select(file => file.Path)).Where(path => path == _server.StartFile)
            );
            HostFiles.Delete(BaseFile);
        });
    }

    private static string GetSavedPath(string path) => $"{SavedDirectory}/{Path.GetFileName(path)}";
}
