using System.Text.Json.Nodes;
using HaAgent.Checks;
using HaAgent.Features;
using HaAgent.Model.Findings;
using HaAgent.Model.Settings;
using HaAgent.Postgres.Doctor;
using HaAgent.Postgres.PgBouncer;
using HaAgent.Postgres.Settings;
using Microsoft.Extensions.DependencyInjection;
using static HaAgent.Model.Settings.SettingTypes;

namespace HaAgent.Routing.Clients;

/// <summary>Lets the leader connect to the addresses that the applications use.</summary>
internal sealed class ClientAddressFeature : IAgentFeature
{
    public IEnumerable<SettingSection> Sections => ClientAddressSchema.Sections;

    public void AddServices(IServiceCollection services, FeatureContext agent)
    {
        const string Subject = "the addresses of the applications";
        var leader = new ServingLeader(agent.Status, agent.Clock);
        services.AddSingleton(new NodeCheck(Subject, Question.Writes, CheckSchedule.Continuous, ProbeAllAsync));
        services.AddSingleton(new NodeCheck(Subject, Question.Writes, CheckSchedule.Rare, LogInToAllAsync));

        async Task<IEnumerable<Finding>> ProbeAllAsync(CheckContext check) =>
            leader.Current?.Name == check.Status.Name
                ? await Task.WhenAll(GetAddresses(check).Select(address => ProbeAsync(address, agent.Clock)))
                : [];

        async Task<IEnumerable<Finding>> LogInToAllAsync(CheckContext check)
        {
            var isPrimary = check is { IsLeader: true, Status.Postgres.InRecovery: false };
            return isPrimary && check.Options.Features.Find<ClientLogin>() is { } login
                ? await Task.WhenAll(
                    GetAddresses(check).Select(address => login.CheckAsync(address, check.Commands, agent.Clock))
                )
                : [];
        }

        PoolerAddress[] GetAddresses(CheckContext check) =>
            ClientAddressSchema.Addresses.Read(check.Options.Local.Root)
            ?? (PoolerAddress.FromConnUrl(agent.Identity.ProxyUrl) is { } proxy ? [proxy] : []);
    }

    private static async Task<Finding> ProbeAsync(PoolerAddress address, TimeProvider clock) =>
        await ClientProbe.FindErrorAsync(address, clock) is { } error
            ? FindingCatalog.ClientAddressDown.Critical(
                $"the applications' address {address} does not lead to PostgreSQL, although the leader is running",
                error,
                "Check the proxy or pooler at this address, its health check of the leader, and the firewall.",
                AdviceCommands.ProbeServer($"postgres://{address}")
            )
            : FindingCatalog.ClientAddressDown.Ok($"{address} accepts connections");
}

/// <summary>Declares the settings that describe how the applications connect.</summary>
internal static class ClientAddressSchema
{
    internal static readonly SettingSection Section = new("haagent") { ReadOptions = ReadLogin };

    /// <summary>
    /// The addresses at which applications reach the primary, such as the write port of HAProxy. The leader
    /// <see href="docs/reference/findings.md#client_address_down">checks them</see>.
    /// </summary>
    /// <value><c>postgresql.proxy_address</c></value>
    public static readonly Setting<PoolerAddress[]?> Addresses = Section.Optional(
        "client_addresses",
        ListOf(Scalar.Named("HOST:PORT").Select(text => PoolerAddress.Parse(text, defaultPort: 0)))
    );

    /// <summary>
    /// The user as which the leader <see href="docs/reference/findings.md#client_login">logs in</see> at these
    /// addresses, with the keys of a user in
    /// <see href="docs/reference/settings.md#postgresqlauthentication"><c>postgresql.authentication</c></see>.
    /// </summary>
    /// <value>no login</value>
    public static readonly Setting<JsonObject?> User = Section.Optional("client_authentication", Mapping);

    /// <summary>The database for that login.</summary>
    /// <value>the user's name</value>
    public static readonly Setting<string?> Database = Section.Optional("client_database", Scalar);

    internal static readonly SettingSection[] Sections =
    [
        Section,
        UserSchema.Rewind with
        {
            Path = User.Path,
            VariablePrefix = null,
        },
    ];

    private static ClientLogin? ReadLogin(JsonObject root)
    {
        if (User.Read(root) is not { } settings)
        {
            return null;
        }

        var user = UserCredentials.Read(settings, User.Path);
        var hasAddress = Addresses.Read(root) is not null || PostgresSchema.ProxyAddress.Read(root) is not null;
        return user.Username is { } name && hasAddress
            ? new ClientLogin(user, Database.Read(root) ?? name)
            : throw new ConfigurationException(User.Path, null, $"needs a username, and {Addresses.Path}.");
    }
}
