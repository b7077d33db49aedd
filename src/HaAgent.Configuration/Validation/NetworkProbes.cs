using System.Net;
using System.Net.Sockets;

namespace HaAgent.Configuration.Validation;

/// <summary>The DNS lookups and TCP probes that the configuration checks use.</summary>
internal static class NetworkProbes
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(5);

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

    public static async Task<Resolution> ResolveAsync(string host, CancellationToken cancellationToken)
    {
        if (IsWildcardAddress(host) || IPAddress.TryParse(host, out _))
        {
            return Resolution.Resolved;
        }

        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(ProbeTimeout);
        try
        {
            var found = await Dns.GetHostAddressesAsync(host, deadline.Token);
            return found.Length > 0 ? Resolution.Resolved : Resolution.DoesNotExist;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return Resolution.Unknown;
        }
        catch (SocketException failure)
        {
            // Only HostNotFound and NoData prove that the name does not exist. Another error may mean that the name
            // server is temporarily down, for example after a power outage.
            return failure.SocketErrorCode is SocketError.HostNotFound or SocketError.NoData
                ? Resolution.DoesNotExist
                : Resolution.Unknown;
        }
        catch (ArgumentException)
        {
            return Resolution.DoesNotExist; // The text is too long to be a host name.
        }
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
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(ProbeTimeout);
        using var socket = new TcpClient();
        try
        {
            await socket.ConnectAsync(host, port, deadline.Token);
            return true;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return false;
        }
        catch (Exception error) when (error is SocketException or ArgumentException)
        {
            return false;
        }
    }

    private static async Task<IPAddress[]> GetBindAddressesAsync(string host, CancellationToken cancellationToken)
    {
        if (host is "" or "*")
        {
            return [IPAddress.Any];
        }

        if (IPAddress.TryParse(host, out var address))
        {
            return [address];
        }

        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(ProbeTimeout);
        try
        {
            return (await Dns.GetHostAddressesAsync(host, deadline.Token))[..1];
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return [];
        }
        catch (Exception failure) when (failure is SocketException or ArgumentException)
        {
            return [];
        }
    }
}
