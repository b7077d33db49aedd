using HaAgent.Checks;
using HaAgent.Features;
using HaAgent.Model.Findings;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Postgres.PgBouncer;
using Microsoft.Extensions.DependencyInjection;
using static HaAgent.Model.Settings.SettingTypes;

namespace HaAgent.Routing.Clients;

/// <summary>Lets the leader connect to the addresses that the applications use.</summary>
internal sealed class ClientAddressFeature : IAgentFeature
{
    private static readonly TimeSpan LoginTimeout = TimeSpan.FromSeconds(2);

    public IEnumerable<SettingSection> Sections => [ClientAddressSchema.Section];

    public void AddServices(IServiceCollection services, FeatureContext agent)
    {
        const string Subject = "the addresses of the applications";
        var leader = new ServingLeader(agent.Status, agent.Clock);
        services.AddSingleton(new NodeCheck(Subject, Question.Writes, CheckSchedule.Continuous, ProbeAllAsync));
        services.AddSingleton(new NodeCheck(Subject, Question.Writes, CheckSchedule.Rare, FindReplicasAsync));

        async Task<IEnumerable<Finding>> ProbeAllAsync(CheckContext check)
        {
            PoolerAddress[] published = PoolerAddress.FromConnUrl(agent.Identity.ProxyUrl) is { } proxy ? [proxy] : [];
            var addresses = ClientAddressSchema.Addresses.Read(check.Options.Local.Root) ?? published;
            return leader.Current?.Name == check.Status.Name
                ? await Task.WhenAll(addresses.Select(address => ProbeAsync(address, agent.Clock)))
                : [];
        }

        async Task<IEnumerable<Finding>> FindReplicasAsync(CheckContext check)
        {
            var addresses = ClientAddressSchema.Addresses.Read(check.Options.Local.Root) ?? [];
            return check is { IsLeader: true, Status.Postgres.InRecovery: false }
                ? (await Task.WhenAll(addresses.Select(address => FindReplicaAsync(address, agent)))).OfType<Finding>()
                : [];
        }
    }

    private static async Task<Finding> ProbeAsync(PoolerAddress address, TimeProvider clock) =>
        await ClientProbe.FindErrorAsync(address, clock) is { } error
            ? FindingCatalog.ClientAddressDown.Critical(
                $"the applications' address {address} does not lead to PostgreSQL, although the leader is running",
                error,
                "Check the proxy or pooler at this address, its health check of the leader, and the firewall.",
                AdviceCommands.TryClientAddress(address.Host, address.Port)
            )
            : FindingCatalog.ClientAddressDown.Ok($"{address} accepts connections");

    /// <summary>A rejected login proves nothing: a pooler or pg_hba.conf may refuse the replication user.</summary>
    private static async Task<Finding?> FindReplicaAsync(PoolerAddress address, FeatureContext agent)
    {
        // A proxy may alternate between its servers.
        const int Attempts = 3;
        var state = RemoteServerState.Primary;
        for (var attempt = 0; attempt < Attempts && state == RemoteServerState.Primary; attempt++)
        {
            state = await agent.Postgres.QueryRemoteRoleAsync($"postgres://{address}/postgres", LoginTimeout);
        }

        return state == RemoteServerState.Standby
            ? FindingCatalog.ClientAddressReplica.Critical(
                $"the applications' address {address} leads to a read-only replica",
                evidence: null,
                "Let the proxy check /primary of the REST API, or point the DNS name or the address to the leader.",
                new AdviceCommands(agent.Identity.Scope, agent.Identity.Name).List()
            )
            : null;
    }
}

/// <summary>Declares the setting <c>haagent.client_addresses</c>.</summary>
internal static class ClientAddressSchema
{
    internal static readonly SettingSection Section = new("haagent");

    /// <summary>
    /// The addresses at which applications reach the primary, such as the write port of HAProxy. The leader
    /// <see href="docs/reference/findings.md#client_address_down">checks them</see>.
    /// </summary>
    /// <value><c>postgresql.proxy_address</c></value>
    public static readonly Setting<PoolerAddress[]?> Addresses = Section.Optional(
        "client_addresses",
        ListOf(Scalar.Named("HOST:PORT").Select(text => PoolerAddress.Parse(text, defaultPort: 0)))
    );
}
