using System.Globalization;
using System.Net.Sockets;
using HaAgent.Hosting.Extensibility;
using HaAgent.Hosting.Options;
using HaAgent.Hosting.Rest.AccessControl;
using HaAgent.Hosting.Rest.Endpoints;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Platform.Network;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace HaAgent.HostSetup.Invitations;

/// <summary>Serves the invitations that <c>haagent token</c> has stored on this host.</summary>
internal sealed class InvitationFeature : IAgentFeature
{
    public void AddServices(IServiceCollection services) =>
        services.AddSingleton<IRestEndpoints>(provider => new InvitationEndpoints(
            new(provider.GetRequiredService<AgentOptions>().RunDirectory)
        ));
}

/// <summary>Handles <c>/join</c>. The caller has no login yet, so the ID of an invitation authorizes it.</summary>
internal sealed class InvitationEndpoints(InvitationStore store) : IRestEndpoints
{
    public const string UnknownToken = "The token has expired, or its host has been restarted";

    private const int MaxPorts = 4;
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(3);

    public void Map(IEndpointRouteBuilder routes)
    {
        routes
            .MapGet("/join", (HttpRequest request) => AnswerAsync(request, isClaim: false))
            .WithMetadata(AccessLevel.Public, new EndpointInput(Query: ["id", "claim", "ports"]))
            .DescribeJson("The CA, or the offer of an invitation, for haagent join", 404, 409);
        routes
            .MapPost("/join", (HttpRequest request) => AnswerAsync(request, isClaim: true))
            .WithMetadata(AccessLevel.Public, new EndpointInput(Query: ["id", "claim"]))
            .DescribeJson("Claim the encrypted secrets of an invitation", 404, 409);
    }

    private async Task<HttpReply> AnswerAsync(HttpRequest request, bool isClaim)
    {
        var target = request.GetTarget();
        var (id, claim) = (target.GetParameter("id"), target.GetParameter("claim"));
        if (id is null && store.FindAuthority() is { } authority)
        {
            return HttpReply.Ok(new(authority, DateTimeOffset.UtcNow), InvitationJson.Default.InvitationGreeting);
        }

        var isValid = InvitationStore.IsId(id) && InvitationStore.IsId(claim);
        if (!isValid || store.Find(id!, DateTimeOffset.UtcNow) is not { } invitation)
        {
            return HttpReply.Text(404, UnknownToken);
        }

        if (!store.Admits(id!, claim!, binds: isClaim))
        {
            return HttpReply.Text(409, "The token has already been used");
        }

        var caller = $"{request.GetAddress()}";
        var closed = await FindClosedPortsAsync(caller, target.GetParameter("ports"), request.GetStoppingToken());
        return HttpReply.Ok(
            new(isClaim ? invitation.Secrets : invitation.Offer, caller, closed),
            InvitationJson.Default.InvitationPart
        );
    }

    /// <summary>Connects only to the caller's own address, and sends nothing.</summary>
    private static async Task<int[]> FindClosedPortsAsync(string caller, string? list, CancellationToken cancellation)
    {
        var ports = (list ?? "")
            .Split(',')
            .Select(text => ushort.TryParse(text, CultureInfo.InvariantCulture, out var port) ? port : 0)
            .Where(port => port > 0)
            .Take(MaxPorts)
            .ToList();
        var results = await Task.WhenAll(
            ports.Select(port => TcpProbe.ConnectAsync(caller, port, ProbeTimeout, cancellation))
        );
        return [.. ports.Where((_, index) => results[index] != SocketError.Success)];
    }
}
