using System.Net;
using System.Net.Sockets;
using HaAgent.Model.Values;

namespace HaAgent.Platform.Network;

/// <summary>Opens TCP connections to the addresses that <see cref="HostResolver"/> knows.</summary>
/// <param name="Timeout">
/// The caller's timeout, which the caller enforces. Each address gets an equal share, so that an unreachable one cannot
/// use up all of it.
/// </param>
public sealed record TcpConnector(TimeSpan Timeout)
{
    /// <summary>How long to wait for a name that has no known address.</summary>
    public TimeSpan LookupTimeout { get; init; } = Timeout;

    /// <summary>Whether to use the last good addresses even if DNS reports that the name does not exist.</summary>
    public bool KeepsUnknownNames { get; init; }

    /// <summary>Tries the addresses of the host in order, and returns the first connection that succeeds.</summary>
    /// <exception cref="HostLookupException">The lookup has not succeeded, and no earlier address works.</exception>
    /// <exception cref="SocketException">The connection to the last address failed.</exception>
    public async ValueTask<NetworkStream> ConnectAsync(DnsEndPoint server, CancellationToken cancellationToken)
    {
        var lookup = await HostResolver
            .Shared.ResolveAsync(server.Host, LookupTimeout, cancellationToken)
            .ConfigureAwait(false);
        var addresses = KeepsUnknownNames ? lookup.LastGood : lookup.Addresses;
        var lastError = "";
        for (var i = 0; i < addresses.Length; i++)
        {
            var isFinal = i == addresses.Length - 1 && lookup.Error == SocketError.Success;
            using var share = new TimeoutScope(Timeout / addresses.Length, TimeProvider.System, cancellationToken);
            try
            {
                var token = isFinal ? cancellationToken : share.Token;
                return await OpenAsync(new IPEndPoint(addresses[i], server.Port), token).ConfigureAwait(false);
            }
            catch (Exception e) when (e is SocketException or OperationCanceledException && !isFinal)
            {
                cancellationToken.ThrowIfCancellationRequested();
                lastError = $"; last known address {addresses[i]}: {(e is SocketException ? e.Message : "timed out")}";
            }
        }

        throw new HostLookupException(lookup.Problem + lastError);
    }

    private static async Task<NetworkStream> OpenAsync(IPEndPoint server, CancellationToken cancellationToken)
    {
        var socket = new Socket(server.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(server, cancellationToken).ConfigureAwait(false);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
