using System.Net;
using System.Net.Sockets;
using System.Text;
using HaAgent.Configuration.Options;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;
using HaAgent.Runtime.Status;

namespace HaAgent.Features.Routing.HaProxy;

/// <summary>
/// Answers HAProxy's <c>agent-check</c> from the published status. HAProxy sends the path of a health check, and gets
/// <c>up</c>, <c>down</c>, or a comment that changes nothing.
/// </summary>
internal sealed class AgentCheckListener(StatusCache status, TimeProvider clock, ILogger log)
{
    private const int MaxRequestBytes = 512;
    private const int MaxConnections = 128;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan AcceptRetryDelay = TimeSpan.FromMilliseconds(100);

    private int _hasReportedRequest;

    /// <summary>Binds the port on the addresses of <paramref name="host"/>. The caller disposes the sockets.</summary>
    /// <param name="host">The host of <c>restapi.listen</c>.</param>
    /// <exception cref="SocketException">The host cannot be resolved, or the port cannot be bound.</exception>
    public static async Task<IReadOnlyList<Socket>> BindAsync(
        string host,
        int port,
        CancellationToken cancellationToken
    )
    {
        var addresses = await HttpServer.ResolveAsync(host, cancellationToken)
            ?? [Socket.OSSupportsIPv6 ? IPAddress.IPv6Any : IPAddress.Any];
        var sockets = new List<Socket>();
        try
        {
            foreach (var address in addresses)
            {
                sockets.Add(new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp));
                if (address.Equals(IPAddress.IPv6Any))
                {
                    sockets[^1].DualMode = true;
                }

                sockets[^1].Bind(new IPEndPoint(address, port));
                sockets[^1].Listen(MaxConnections);
            }

            return sockets;
        }
        catch
        {
            sockets.ForEach(socket => socket.Dispose());
            throw;
        }
    }

    /// <summary>Accepts connections until it is canceled, and then closes the socket and returns normally.</summary>
    public async Task RunAsync(Socket listener, CancellationToken cancellationToken)
    {
        // A new connection closes the oldest one, so that idle clients can neither block HAProxy nor exhaust the file
        // descriptors.
        var recent = new Socket?[MaxConnections];
        var slot = 0;
        using (listener)
        {
            while (await AcceptAsync(listener, cancellationToken) is { } client)
            {
                recent[slot]?.Dispose();
                recent[slot] = client;
                slot = (slot + 1) % MaxConnections;
                _ = AnswerAsync(client);
            }
        }
    }

    /// <returns>Null once the listener has been canceled.</returns>
    private async Task<Socket?> AcceptAsync(Socket listener, CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                return await listener.AcceptAsync(cancellationToken);
            }
            catch (Exception e) when (e is SocketException or OperationCanceledException)
            {
                // An error such as EMFILE persists for some time, so an immediate retry would spin.
                await Task.Delay(AcceptRetryDelay, clock, cancellationToken)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        return null;
    }

    private async Task AnswerAsync(Socket client)
    {
        try
        {
            var answer = Answer(await ReadRequestAsync(client));
            await client.SendAsync(Encoding.ASCII.GetBytes(answer + "\n"), CancellationToken.None);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // HAProxy keeps the previous state, and asks again after agent-inter.
        }
        finally
        {
            client.Dispose();
        }
    }

    /// <summary>HAProxy sends its short request in one segment, with or without a line end.</summary>
    private async Task<string> ReadRequestAsync(Socket client)
    {
        using var timeout = new CancellationTokenSource(RequestTimeout, clock);
        var buffer = new byte[MaxRequestBytes];
        try
        {
            return Encoding.ASCII.GetString(buffer, 0, await client.ReceiveAsync(buffer, timeout.Token)).Trim();
        }
        catch (OperationCanceledException)
        {
            return "";
        }
    }

    private string Answer(string request)
    {
        if (HaProxyCheck.Parse(request) is not { } check)
        {
            if (Interlocked.Exchange(ref _hasReportedRequest, 1) == 0)
            {
                HaProxyLog.InvalidAgentCheck(log, PrintableText.Excerpt(request, 100));
            }

            return "#agent-send must name a health check, such as /primary";
        }

        var state = status.Latest is { } latest
            ? RouteRules.GetOwnState(latest, check, Instant.Now(clock))
            : RouteState.Unknown;
        return state switch
        {
            RouteState.Up => "up",
            RouteState.Down => "down",
            _ => "#the HTTP check decides",
        };
    }
}
