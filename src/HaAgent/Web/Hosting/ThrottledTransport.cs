using System.Net;
using Microsoft.AspNetCore.Connections;

namespace HaAgent.Web.Hosting;

/// <summary>
/// Leaves new connections in the kernel's backlog until the rate limit admits them. Kestrel's own limit closes each
/// excess connection at once, so clients that keep reconnecting could still occupy a processor.
/// </summary>
/// <param name="waitForToken">Waits for the rate limit, and returns false if the listener is stopping.</param>
internal sealed class ThrottledTransport(IConnectionListenerFactory sockets, Func<Task<bool>> waitForToken)
    : IConnectionListenerFactory
{
    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken) =>
        new Listener(await sockets.BindAsync(endpoint, cancellationToken), waitForToken);

    private sealed class Listener(IConnectionListener inner, Func<Task<bool>> waitForToken) : IConnectionListener
    {
        public EndPoint EndPoint => inner.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken) =>
            await waitForToken() ? await inner.AcceptAsync(cancellationToken) : null;

        public ValueTask UnbindAsync(CancellationToken cancellationToken) => inner.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
