using System.Net;
using System.Net.NetworkInformation;
using HaAgent.Dcs.Contracts;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Values;
using HaAgent.Platform.Network;

namespace HaAgent.Features.Health.Checks;

/// <summary>Finds the members that share a host with each server of the DCS, by their IP addresses.</summary>
internal sealed class DcsPlacement(NodeName self, (string Name, IPAddress[] Addresses)[] members)
{
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>Looks up the addresses that the members have published.</summary>
    public static async Task<DcsPlacement> ResolveAsync(NodeName self, IEnumerable<Member> members) =>
        new(
            self,
            await Task.WhenAll(
                members.Select(async member => (member.Name.Value, await LookUpAsync(member.ConnUrl, member.ApiUrl)))
            )
        );

    /// <summary>Returns a voter for each server, in the same order.</summary>
    public Task<DcsVoter[]> LocateAsync(IReadOnlyList<DcsServerState> servers, Instant now) =>
        Task.WhenAll(
            servers.Select(async server =>
            {
                var names = FindMembers(await LookUpAsync($"tcp://{server.Address}"), servers.Count);
                return new DcsVoter(server.Address, server.IsHealthy, names) { CheckedAt = now };
            })
        );

    /// <summary>Returns the other members that have an address of this host, even if by another name.</summary>
    public string[] FindNeighbors()
    {
        var published = members.Where(member => member.Name == self.Value).SelectMany(member => member.Addresses);

        // A loopback address may belong to a proxy.
        var own = published
            .Concat(ListLocalAddresses() ?? [])
            .Where(address => !IPAddress.IsLoopback(address))
            .ToList();
        return
        [
            .. from member in members
            where member.Name != self.Value && member.Addresses.Intersect(own).Any()
            select member.Name,
        ];
    }

    private string[]? FindMembers(IPAddress[] server, int serverCount)
    {
        string[] names = [.. from member in members where member.Addresses.Intersect(server).Any() select member.Name];

        // In a trial on one machine, the members fail separately. One server serves them all, but each of several
        // may be meant to fail with a member.
        if (names.Length > 1 && names.Length == members.Length)
        {
            return serverCount == 1 ? [] : null;
        }

        if (names.Length > 0)
        {
            return names;
        }

        // A loopback address may belong to a proxy.
        if (server.All(IPAddress.IsLoopback) || members.Any(member => member.Addresses.Length == 0))
        {
            return null;
        }

        // The DCS may use another network than PostgreSQL, which only the member on that host can see.
        if (ListLocalAddresses() is not { } local)
        {
            return null;
        }

        return local.Intersect(server).Any() ? [self.Value] : [];
    }

    private static IPAddress[]? ListLocalAddresses()
    {
        try
        {
            var links = NetworkInterface.GetAllNetworkInterfaces();
            return [.. links.SelectMany(link => link.GetIPProperties().UnicastAddresses).Select(own => own.Address)];
        }
        catch (NetworkInformationException)
        {
            return null;
        }
    }

    private static async Task<IPAddress[]> LookUpAsync(params string?[] urls)
    {
        var lookups = await Task.WhenAll(
            from text in urls
            let host = Uri.TryCreate(text, UriKind.Absolute, out var url) ? url.IdnHost : ""
            where host.Length > 0
            select HostResolver.Shared.ResolveAsync(host, LookupTimeout, CancellationToken.None)
        );
        return [.. lookups.SelectMany(lookup => lookup.Addresses)];
    }
}
