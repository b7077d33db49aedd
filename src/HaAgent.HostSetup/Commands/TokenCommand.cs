using System.Text.Json;
using HaAgent.HostSetup.Clusters;
using HaAgent.HostSetup.Invitations;
using HaAgent.HostSetup.Local;
using HaAgent.HostSetup.Servers;

namespace HaAgent.HostSetup.Commands;

/// <summary><c>haagent token</c>: stores an invitation for this host's agent to serve, and prints its token.</summary>
internal static class TokenCommand
{
    /// <summary>Only the token goes to standard output, so that it can be piped to <c>haagent join -</c>.</summary>
    public static async Task RunAsync(SetupPlan plan)
    {
        var host = HostState.Require();
        await RequireAgentAsync(host);
        await using var access = ClusterAccess.Open(host);
        var reading = await access.ReadAsync();
        reading.RequireIdle(host);
        reading.RequireIncluded(host);
        if (plan.IsDryRun)
        {
            plan.Add("Store an invitation, and print its token.", () => Task.CompletedTask);
            await plan.RunAsync();
            return;
        }

        var token = await CreateAsync(host, access);
        await Console.Error.WriteLineAsync(
            "Within one hour, run 'haagent join TOKEN' on the new host, with this token:"
        );
        Console.WriteLine(token.Reveal());
    }

    /// <exception cref="SetupException">This host has no agent that could serve an invitation.</exception>
    public static async Task RequireAgentAsync(HostState host)
    {
        if (!host.HasData || !await HostShell.IsActiveAsync(AgentService.Unit))
        {
            throw new SetupException("Run this command on a data member whose agent is running.");
        }
    }

    /// <summary>Prints command lines with a new token in each.</summary>
    public static async Task PrintAsync(HostState host, ClusterAccess access, string command, int count)
    {
        Console.WriteLine(
            $"Within one hour, run one of these on each {(command == "join" ? "further" : "other")} host:"
        );
        for (var index = 0; index < count; index++)
        {
            Console.WriteLine($"  haagent {command} {(await CreateAsync(host, access)).Reveal()}");
        }
    }

    private static async Task<JoinToken> CreateAsync(HostState host, ClusterAccess access)
    {
        var offer = new InvitationOffer(
            host.Cluster,
            await ServerNeeds.ReadAsync(host),
            [.. (await access.Etcd.SurveyAsync()).Voters.Select(voter => voter.ClientUrl).OfType<Uri>()]
        );
        var secrets = new InvitationSecrets(access.Authority.ToPem(), ClusterPasswords.ReadAll(host.Cluster));
        var token = JoinToken.Create(host.Address, access.Authority.Fingerprint);
        var invitation = new Invitation(
            DateTimeOffset.UtcNow + InvitationStore.Lifetime,
            token.Seal(JsonSerializer.Serialize(offer, InvitationJson.Default.InvitationOffer)),
            token.Seal(JsonSerializer.Serialize(secrets, InvitationJson.Default.InvitationSecrets))
        );
        await SystemUser.AsPostgresAsync(() =>
            new InvitationStore(HostFiles.RunDirectory).Add(token.InvitationId, invitation, access.Authority.TrustedPem)
        );
        return token;
    }
}
