using HaAgent.HostSetup.Certificates;
using HaAgent.HostSetup.Etcd;
using HaAgent.HostSetup.Local;

namespace HaAgent.HostSetup.Commands;

/// <summary>
/// The commands with <c>--prepared</c>, for a host whose certificates and settings the Ansible role has written. They
/// change only etcd, and keep no state of their own, because the role's inventory lists the hosts.
/// </summary>
internal sealed class PreparedHost : IDisposable
{
    /// <summary>The role gives this prefix and the cluster's name to etcd's token, and to the agents' user.</summary>
    private const string TokenPrefix = "haagent-";

    private readonly SetupPlan _plan;
    private readonly EtcdService _self;
    private readonly EtcdAdmin _etcd;
    private readonly EtcdAccounts _accounts;

    /// <param name="members">The client URLs of other members, if this host's etcd is not one yet.</param>
    /// <exception cref="SetupException">The settings of etcd are incomplete.</exception>
    public PreparedHost(SetupPlan plan, params Uri[] members)
    {
        var lines = File.ReadAllLines(EtcdService.SettingsFile);
        _plan = plan;
        _self = new(
            Read("ETCD_NAME"),
            new(Read("ETCD_ADVERTISE_CLIENT_URLS")),
            new(Read("ETCD_INITIAL_ADVERTISE_PEER_URLS"))
        );
        var handler = ClusterTls.CreateHandler(
            File.ReadAllText(HostFiles.CaCertificate),
            File.ReadAllText(HostFiles.EtcdRootCertificate)
        );
        _etcd = new(handler, [.. members, _self.ClientUrl]);
        _accounts = new(_etcd, Read("ETCD_INITIAL_CLUSTER_TOKEN", TokenPrefix));

        string Read(string name, string prefix = "") =>
            Array
                .FindLast(lines, line => line.StartsWith($"{name}={prefix}", StringComparison.Ordinal))
                ?[$"{name}={prefix}".Length..]
            ?? throw new SetupException($"{EtcdService.SettingsFile} lacks {name}.");
    }

    /// <summary>Completes a new etcd that the role has started.</summary>
    public Task InitAsync()
    {
        _plan.Add("Limit the agents to the keys of their cluster.", EnableAuthenticationAsync);
        return _plan.RunAsync();
    }

    public async Task JoinAsync()
    {
        var membership = new EtcdMembership(_etcd, await _etcd.SurveyAsync(), _plan);
        _plan.Add("Load the settings of the service.", () => HostShell.SystemctlAsync("daemon-reload"));
        await membership.PlanJoinAsync(_self);
        await _plan.RunAsync();
    }

    public async Task RemoveAsync(string name)
    {
        var roster = await _etcd.SurveyAsync();
        if (Array.Find(roster.Members, peer => peer.Name == name) is { } member)
        {
            _plan.Add($"Remove {name} from etcd.", new EtcdMembership(_etcd, roster, _plan).PrepareRemoval(member));
        }

        await _plan.RunAsync();
    }

    /// <summary>The role has run the checks of <c>haagentctl recover</c>, and has listed only the new etcd.</summary>
    public Task RecoverAsync(RecoveryChoice choice)
    {
        _plan.Add("Stop the agent, and replace etcd with an empty one.", async () =>
        {
            await HostRecovery.SetOldEtcdAsideAsync(choice);
            await _self.CreateAsync(_etcd, choice.Token);
            await EnableAuthenticationAsync();
        });
        _plan.Add("Start the agent, promote its member, and test a commit.", () => HostRecovery.PromoteAsync(choice));
        return _plan.RunAsync();
    }

    public void Dispose() => _etcd.Dispose();

    private async Task EnableAuthenticationAsync()
    {
        await _accounts.CreateRolesAsync();
        await _accounts.AddAgentAsync(_accounts.AgentRole);
        await _accounts.EnableAsync();
    }
}
