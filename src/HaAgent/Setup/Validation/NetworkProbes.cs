using System.Net;
using System.Net.Sockets;
using HaAgent.Platform.Network;

namespace HaAgent.Setup.Validation;

/// <summary>The DNS lookups and TCP probes that the configuration checks use.</summary>
internal static class NetworkProbes
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Long enough for one dead name server.</summary>
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(6);

    public enum Resolution
    {
        Resolved,
        DoesNotExist,
        Unknown,
    }

    public enum PortState
    {
        Free,
        InUse,
        PermissionDenied,
        AddressNotLocal,
        Unknown,
    }

    public static bool IsWildcardAddress(string host) => host is "" or "*" or "0.0.0.0" or "::";

    /// <summary>Starts the lookups together, so that a slow name server delays the checks only once.</summary>
    public static void Prefetch(IEnumerable<string> hosts)
    {
        foreach (var host in hosts.Where(host => !IsWildcardAddress(host)))
        {
            HostResolver.Shared.Prefetch(host);
        }
    }

    /// <summary>Returns whether DNS states that the name does not exist.</summary>
    public static async Task<bool> IsUnknownAsync(string host, CancellationToken cancellationToken) =>
        await ResolveAsync(host, cancellationToken) == Resolution.DoesNotExist;

    public static async Task<Resolution> ResolveAsync(string host, CancellationToken cancellationToken)
    {
        if (IsWildcardAddress(host) || IPAddress.TryParse(host, out _))
        {
            return Resolution.Resolved;
        }

        return await HostResolver.Shared.ResolveAsync(host, LookupTimeout, cancellationToken) switch
        {
            { IsUnknownName: true } => Resolution.DoesNotExist,
            { Addresses.IsEmpty: true } => Resolution.Unknown,
            _ => Resolution.Resolved,
        };
    }

    /// <summary>
    /// Checks whether this process could listen on the port, by binding the port briefly. Returns
    /// <see cref="PortState.Free"/> without a check if the host name cannot be resolved.
    /// </summary>
    public static async Task<PortState> ProbePortAsync(string host, int port, CancellationToken cancellationToken)
    {
        foreach (var address in await GetBindAddressesAsync(host, cancellationToken))
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            try
            {
                socket.Bind(new IPEndPoint(address, port));
                socket.Listen(1);
            }
            catch (SocketException error)
            {
                return error.SocketErrorCode switch
                {
                    SocketError.AddressAlreadyInUse => PortState.InUse,
                    SocketError.AccessDenied => PortState.PermissionDenied,
                    SocketError.AddressNotAvailable => PortState.AddressNotLocal,
                    _ => PortState.Unknown, // For example, the host has no IPv6.
                };
            }
        }

        return PortState.Free;
    }

    /// <summary>Returns whether a TCP connection can be opened within the timeout.</summary>
    public static async Task<bool> IsReachableAsync(string host, int port, CancellationToken cancellationToken)
    {
        await ResolveAsync(host, cancellationToken);
        return await TcpProbe.ConnectAsync(host, port, ProbeTimeout, cancellationToken) == SocketError.Success;
    }

    private static async Task<IPAddress[]> GetBindAddressesAsync(string host, CancellationToken cancellationToken)
    {
        if (host is "" or "*")
        {
            return [IPAddress.Any];
        }

        var lookup = await HostResolver.Shared.ResolveAsync(host, LookupTimeout, cancellationToken);
        return [.. lookup.Addresses.Take(1)];
    }
}
