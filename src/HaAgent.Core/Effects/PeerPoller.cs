using System.Collections.Immutable;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using Microsoft.Extensions.Logging;

namespace HaAgent.Core.Effects;

/// <summary>Polls the other members for their WAL positions, and reports each response as an event.</summary>
internal sealed class PeerPoller(IPeers peers, IPostgresServer postgres, LoopServices loop)
{
    private readonly RepeatFilter _statusLogFilter = new(loop.Clock, LogLevel.Information, TimeSpan.FromSeconds(30));

    /// <summary>Starts a poll in the background.</summary>
    public void Start(NodeView view, ImmutableArray<PeerAddress> addresses, TimeSpan timeout)
    {
        loop.Node.Apply(new PeerPollStarted(view.At));
        loop.Background.Track(PollAllAsync(addresses, timeout));
    }

    private async Task PollAllAsync(ImmutableArray<PeerAddress> addresses, TimeSpan timeout)
    {
        // Probe the local server too. Its WAL position is compared with those of the other members, and must be equally
        // recent.
        var localProbe = loop.Faults.RunAsync("a probe of PostgreSQL", () =>
            postgres.ProbeAsync(Instant.Now(loop.Clock) + timeout, CancellationToken.None)
        );

        // Poll each member separately, so that an unreachable member does not delay the other responses.
        await Task.WhenAll([localProbe, .. addresses.Select(peer => PollOneAsync(peer, timeout))]);
        loop.Node.ApplyAndWake(new PeerPollEnded());
    }

    private async Task PollOneAsync(PeerAddress peer, TimeSpan timeout)
    {
        // An exception is treated like a timeout: the member's state is unknown.
        var unknown = new PeerReading(
            peer.Name,
            Instant.Now(loop.Clock),
            new PeerResponse.Unreachable(PeerFailure.TimedOut)
        );
        var readings = await loop.Faults.EvaluateAsync(
            "a poll of the members",
            () => peers.PollAsync([peer], timeout, CancellationToken.None),
            fallback: [unknown]
        );
        foreach (var reading in readings)
        {
            var status = Describe(reading.Response);
            EffectsLog.PeerStatus(
                loop.Logger,
                _statusLogFilter.GetLevel(reading.Name.Value, status),
                reading.Name,
                status
            );
            loop.Node.ApplyAndWake(new PeerResponded(reading));
        }
    }

    private static string Describe(PeerResponse response)
    {
        if (response is not PeerResponse.Answered status)
        {
            return ((PeerResponse.Unreachable)response).Failure switch
            {
                PeerFailure.Refused => "connection refused, so its agent is not running",
                PeerFailure.TlsFailed => "unknown, because the TLS handshake failed",
                PeerFailure.NoPosition => "its agent responds, but its PostgreSQL is stopped or cannot be queried",
                _ => "unknown, because it did not respond",
            };
        }

        var role = status.InRecovery ? "in recovery" : "primary";
        return $"{status.StateText}, {role}, at {status.Position} on timeline {status.Timeline}";
    }
}
