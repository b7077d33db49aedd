using System.Security.Cryptography.X509Certificates;
using HaAgent.HostSetup.Certificates;
using HaAgent.HostSetup.Clusters;
using HaAgent.HostSetup.Local;
using HaAgent.HostSetup.Servers;
using HaAgent.Model.Values;
using HaAgent.Postgres.Connections.Sql;

namespace HaAgent.HostSetup.Commands;

/// <summary><c>haagent leave</c>: hands the server of the last host to the distribution's service.</summary>
internal sealed class LeaveCommand(SetupPlan plan)
{
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(2);

    public async Task RunAsync()
    {
        await HostShell.WaitForHandoverAsync();
        var host = HostState.Require(HostStage.Leaving, HostStage.Left);

        // A host may have joined since an interrupted command, so check again for as long as the agent has the server.
        var isHandedOver = host.Successor is not null && await AgentService.IsDisabledAsync();
        await using var access = isHandedOver ? null : ClusterAccess.Open(host);
        await (access is null ? Task.CompletedTask : RequireLastAsync(host, access));
        var server = host.Successor ?? ChooseServer(host);
        var leaving = host with { Successor = server, Stage = HostStage.Leaving };
        if (host.Stage != HostStage.Left)
        {
            plan.Warn(
                $"The server restarts once, without HaAgent. {server.Unit} will run it, with its files in {server.ConfigDirectory}."
            );
            plan.Add($"Hand the server to {server.Unit}.", () => HandOverAsync(leaving, server, isHandedOver));
            plan.Add("Test a commit, and drop the cluster's roles.", () => VerifyAsync(leaving, server));
        }

        string[] kept =
        [
            HostFiles.CaCertificate,
            HostFiles.MemberCertificate,
            ClusterPasswords.GetPath(host.Cluster.Database ?? ""),
        ];
        plan.Add("Stop etcd, and erase the cluster's secrets.", async () =>
        {
            await (access?.EndChangeAsync() ?? default);
            await HostEraser.EraseAsync(host, kept);
        });
        if (await plan.RunAsync())
        {
            var address = HostNetwork.Join(host.Address, host.Cluster.Port);
            using var certificate = X509Certificate2.CreateFromPemFile(HostFiles.MemberCertificate);
            Console.WriteLine(
                $"""

                {server.Unit} now runs the server at {address}. Commits exist on this host only.
                Its certificate is valid until {certificate.NotAfter:yyyy-MM-dd}.
                """
            );
        }
    }

    /// <exception cref="SetupException">Other hosts remain, or this one is not the primary.</exception>
    private async Task RequireLastAsync(HostState host, ClusterAccess access)
    {
        var reading = await access.BeginChangeAsync(plan);
        reading.RequireIncluded(host);
        var others = reading
            .Hosts.Select(record => record.Name)
            .Union(reading.State.Members.Select(member => member.Name.Value));
        if (string.Join(" and ", others.Where(name => name != host.Name)) is { Length: > 0 } names)
        {
            throw new SetupException(
                $"The cluster also has {names}. Remove each other host with 'haagent remove-host' first."
            );
        }

        if (reading.Primary.Value != host.Name)
        {
            throw new SetupException($"{host.Name} is not running as the primary. Run 'haagentctl why'.");
        }
    }

    private static DistributionServer ChooseServer(HostState host)
    {
        var version = MemberData.ReadVersion(host.DataDirectory);
        if (host.Server?.Version == version)
        {
            return host.Server;
        }

        // postgresql@.service converts each dash in the instance name to a slash, and would not find the server.
        var server = new DistributionServer(version, host.Cluster.Name.Replace('-', '_'), host.DataDirectory);
        return HostFiles.HasEntries(server.ConfigDirectory)
            ? throw new SetupException(
                $"{server.ConfigDirectory} belongs to another server. Rename it with 'pg_renamecluster'."
            )
            : server;
    }

    /// <param name="isRepeated">Whether an earlier command has taken the server from the agent.</param>
    private static async Task HandOverAsync(HostState host, DistributionServer server, bool isRepeated)
    {
        host.Save();
        var authority = ClusterAuthority.Load();
        await HostCertificates.GetMemberFile(host).IssueAsync(authority, authority.ExpiresAt);

        var source = host.Server?.ConfigDirectory ?? host.DataDirectory;
        var target = server.ConfigDirectory;
        var files = new OrderedDictionary<string, string>();
        await SystemUser.AsPostgresAsync(() =>
        {
            // A repeated command must keep the operator's corrections. The script installs postgresql.conf last.
            if (File.Exists($"{target}/postgresql.conf") && !PlainSettings.IsManaged(target))
            {
                return;
            }

            HostFiles.CreateDirectory($"{target}/conf.d");
            var rules = ClusterLogins.RemoveRules(host.Cluster, PlainSettings.ReadRules($"{source}/pg_hba.conf"));
            files["ca.crt"] = authority.TrustedPem;
            files["server.pem"] = File.ReadAllText(HostFiles.MemberCertificate);
            files["pg_ident.conf"] = PlainSettings.ReadRules($"{source}/pg_ident.conf");
            files["pg_hba.conf"] = rules;
            files["postgresql.conf"] = PlainSettings.Compose(source, target, server, PlainSettings.NeedsCa(rules));
        });

        var installs = new List<string[]>();
        foreach (var (name, content) in files.Append(new("start.conf", "auto\n")))
        {
            var mode = name switch
            {
                "server.pem" => HostFiles.Private,
                "pg_hba.conf" or "pg_ident.conf" => HostFiles.GroupReadable,
                _ => HostFiles.Public,
            };
            installs.Add(await DistributionServers.StageAsync($"{target}/{name}", content, mode));
        }

        await SqlShell.Local(host.Cluster.Port).TryAsync("CHECKPOINT", TimeSpan.FromHours(1));

        // After an earlier handover, the distribution's service may run the server, and only an operator can have
        // created standby.signal. Both must stay.
        string[][] release = isRepeated ? [] : GetReleaseCommands(server);
        await HostShell.RunToCompletionAsync([
            ["systemctl", "stop", AgentService.Unit],
            .. release,
            ["systemctl", "disable", AgentService.Unit],
            .. installs,
            ["rm", "-f", $"{target}/postgresql.base.conf"],
            ["systemctl", "daemon-reload"],
            ["systemctl", "start", "--no-block", server.Unit],
        ]);
    }

    /// <summary>Returns the commands that stop a server that is still running, and remove standby.signal.</summary>
    /// <remarks>
    /// If the cluster was paused after the check, the server still runs. The agent may also have fenced it with
    /// standby.signal, which can be removed because the cluster has just shown no other primary.
    /// </remarks>
    private static string[][] GetReleaseCommands(DistributionServer server)
    {
        // Only the exit status 3 means that no server runs.
        const string StopIfRunning =
            """command "$0" status -D "$1"; test $? = 3 || "$0" stop -D "$1" --mode fast --timeout 3600""";
        var program = $"{PostgresPrograms.GetDirectory(server.Version)}/pg_ctl";
        var stop = HostShell.AsPostgres("sh", "-c", StopIfRunning, program, server.DataDirectory);
        return
        [
            [stop.Program, .. stop.Arguments],
            ["rm", "-f", $"{server.DataDirectory}/standby.signal"],
        ];
    }

    private static async Task VerifyAsync(HostState host, DistributionServer server)
    {
        var shell = SqlShell.Local(host.Cluster.Port);
        var advice = $"Correct the cause in {server.ConfigDirectory}, and run 'systemctl restart {server.Unit}'.";
        await Waiting.UntilAsync(
            async () =>
            {
                if (await HostShell.ReadPropertyAsync(server.Unit, "ActiveState") != "active")
                {
                    return $"{server.Unit} does not run the server. {advice}";
                }

                return await shell.FindCommitProblemAsync() is { } problem
                    ? $"The server does not commit: {problem.TrimEnd('.')}. {advice}"
                    : null;
            },
            StartTimeout,
            server.Unit
        );

        // The commit above waits for no standby, but those of the applications would.
        if (await shell.QueryAsync("SHOW synchronous_standby_names") is { Length: > 0 } names)
        {
            throw new SetupException(
                $"Commits wait for {names}. Run ALTER SYSTEM RESET synchronous_standby_names, and reload the server."
            );
        }

        var ownSlot = PostgresQueries.QuoteLiteral(new NodeName(host.Name).ToSlotName());
        await shell.QueryAsync(
            $"SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = {ownSlot} AND slot_type = 'physical' AND NOT active"
        );
        await ClusterLogins.DropAsync(host.Cluster);
        await MemberData.DeleteAgentFilesAsync(host.DataDirectory);
        host.Save(HostStage.Left);
    }
}
