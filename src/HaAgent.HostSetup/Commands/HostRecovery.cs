using System.Text.RegularExpressions;
using HaAgent.HostSetup.Certificates;
using HaAgent.HostSetup.Clusters;
using HaAgent.HostSetup.Etcd;
using HaAgent.HostSetup.Local;
using HaAgent.HostSetup.Servers;
using HaAgent.Model.Server;
using HaAgent.Platform.FileSystem;

namespace HaAgent.HostSetup.Commands;

/// <summary><c>haagent init --recover</c>: replaces an etcd without a quorum, and promotes the survivor.</summary>
/// <remarks><c>haagentctl recover</c> makes the checks, the promotion, and the fencing of hosts that return.</remarks>
internal sealed partial class HostRecovery(string[] lost, SetupPlan plan)
{
    public async Task RunAsync()
    {
        var saved = HostState.Require(HostStage.Recovering);
        if (!saved.HasData)
        {
            throw new SetupException("A witness has no data. Run the recovery on a data member.");
        }

        await (saved.HasEtcd ? Task.CompletedTask : EtcdService.RequireUnusedAsync());
        await EtcdService.ReadVersionAsync();
        var choice = saved.Recovery ?? await ChooseAsync();
        var host = saved with { HasEtcd = true, Recovery = choice, Stage = HostStage.Recovering };
        await using var access = new ClusterAccess(host, ClusterAuthority.Load(), [EtcdService.Of(host).ClientUrl]);
        plan.Add("Stop the agent, and replace etcd with an empty one.", async () =>
        {
            host.Save();
            await HostCertificates.InstallAsync(host, access.Authority);
            await SetOldEtcdAsideAsync(choice);
            await access.CreateEtcdAsync(choice.Token);
        });
        plan.Add($"Start the agent, and promote {host.Name}.", () => PromoteAsync(choice));
        plan.Add("Forget the lost members, so that a boot does not wait for them.", () => ForgetOthersAsync(host));
        plan.Add(ClusterOutcome.DescribeTest(host), async () =>
        {
            await ClusterOutcome.VerifyAsync(host, access);
            (host with { Recovery = null }).Save(HostStage.Member);
        });
        if (await plan.RunAsync())
        {
            ClusterOutcome.Print(
                $"{host.Name} is the primary of {host.Cluster.Name}.",
                host.Cluster,
                await access.ReadAsync()
            );
            Console.WriteLine("A host that returns must be given --set-data-aside.");
            await TokenCommand.PrintAsync(host, access, "join", count: 2);
        }
    }

    /// <summary>Checks that the lost hosts are off, and warns about the commits that may be lost.</summary>
    private async Task<RecoveryChoice> ChooseAsync()
    {
        var preview = await AgentService.ControlAsync(["recover", .. GetOptions(lost)]);
        if (OldEtcdOption().Match(preview) is not { Success: true } match)
        {
            throw new SetupException("The agent has no record of the old etcd. Follow the manual's recovery by hand.");
        }

        plan.Warn(preview.Split("Nothing was changed")[0].Trim());
        plan.Warn(
            $"Continue only if {string.Join(" and ", lost)} cannot run PostgreSQL. An unreachable host may still accept writes."
        );
        return new(lost, match.Groups[1].Value);
    }

    /// <summary>
    /// The renamed directory shows a repeated command that the current one is already the new etcd's.
    /// </summary>
    public static async Task SetOldEtcdAsideAsync(RecoveryChoice choice)
    {
        var suffix = $"before-recovery-{choice.OldEtcd}";
        if (!Directory.Exists($"{EtcdService.DataDirectory}.{suffix}"))
        {
            await HostShell.SystemctlAsync("stop", AgentService.Unit);
            Directory.CreateDirectory(EtcdService.DataDirectory);
            await EtcdService.SetAsideAsync(suffix);
        }
    }

    public static async Task PromoteAsync(RecoveryChoice choice)
    {
        // After a boot in the middle of the recovery, the agent may have started with the old etcd's addresses.
        await HostShell.SystemctlAsync("enable", AgentService.Unit);
        await HostShell.SystemctlAsync("reload-or-restart", AgentService.Unit);
        await AgentService.ControlAsync([
            "recover",
            .. GetOptions(choice.Lost),
            "--old-etcd",
            choice.OldEtcd,
            "--force",
        ]);
    }

    private static async Task ForgetOthersAsync(HostState host)
    {
        var path = SidecarPaths.NextTo(host.DataDirectory, NodeRecordFormat.FileName);
        var reading = NodeRecordFormat.Read(
            await File.ReadAllTextAsync(path),
            EtcdAccounts.GetPrefix(host.Cluster.Name),
            path
        );
        var members = reading is NodeRecordReading.Found found ? found.Record.KnownMembers : [];
        foreach (var member in members.Where(member => member.Name.Value != host.Name))
        {
            await AgentService.ForgetAsync(member.Name.Value);
        }
    }

    private static IEnumerable<string> GetOptions(string[] addresses) =>
        addresses.Select(address => $"--lost={address}");

    [GeneratedRegex("--old-etcd ([0-9a-f]+)")]
    private static partial Regex OldEtcdOption();
}
