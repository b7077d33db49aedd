using HaAgent.Features.Health.Scheduling;
using HaAgent.Model.Findings;
using HaAgent.Model.Server;
using HaAgent.Platform.Linux;

namespace HaAgent.Features.Health.Checks;

/// <summary>Detects that the packets of a streaming replica are dropped, even if the cluster is idle.</summary>
/// <remarks>
/// PostgreSQL reports "streaming" until <c>wal_receiver_timeout</c>, but the kernel retransmits the replica's status
/// messages long before that. A new connection confirms the fault, so none is opened while the network works.
/// Reading the kernel's table of connections takes milliseconds, so the check must not run often.
/// </remarks>
internal sealed class UpstreamLinkCheck(TimeProvider clock)
{
    public async Task<IEnumerable<Finding>> RunAsync(CheckContext context)
    {
        if (
            context.Status.Postgres.Sql is not SqlReading.Answered { IsStreaming: true }
            || !Uri.TryCreate(context.Status.Upstream?.ConnUrl, UriKind.Absolute, out var url)
        )
        {
            return [];
        }

        if (!IsRetransmittingTo(url) || await ClientProbe.FindErrorAsync(new(url.IdnHost, url.Port), clock) is null)
        {
            return [];
        }

        return
        [
            FindingCatalog.NotStreaming.Warning(
                "the replica is connected, but has stopped receiving WAL",
                $"its packets to {url.Authority} are not acknowledged",
                "Check the firewall and the network.",
                command: null
            ),
        ];
    }

    private static bool IsRetransmittingTo(Uri url) =>
        TcpSocket.ListConnectedTo(url.Port).Any(socket => socket is { IsEstablished: true, IsRetransmitting: true });
}
