using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.State.Election;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;
using HaAgent.Runtime.Ports;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Effects;

/// <summary>Polls the other members for their WAL positions, and reports each response as an event.</summary>
internal sealed class PeerPoller(IPeers peers, IServerProbe postgres, LoopServices loop)
{
    private readonly RepeatFilter _statusLogFilter = new(TimeSpan.FromSeconds(30), loop.Clock);

    /// <summary>Starts a poll in the background.</summary>
    public void Start(NodeView view, ImmutableArray<PeerAddress> addresses, TimeSpan timeout)
    {
        loop.Node.Apply(new PeerPollStarted(view.At));
        loop.Background.Track(PollAllAsync(view, addresses, timeout));
    }

    private async Task PollAllAsync(NodeView view, ImmutableArray<PeerAddress> addresses, TimeSpan timeout)
    {
        // Probe the local server too. Its WAL position is compared with those of the other members, and must be equally
        // recent.
        var localProbe = loop.Faults.RunAsync("a probe of PostgreSQL", () =>
            postgres.ProbeAsync(Instant.Now(loop.Clock) + timeout, CancellationToken.None)
        );

        // Poll each member separately, so that an unreachable member does not delay the other responses.
        var agents = addresses.Select(peer => PollOneAsync(peer, timeout));
        var servers = OtherWriters.GetServersToPoll(view).Select(server => PollServerAsync(server, timeout));
        await Task.WhenAll([localProbe, .. agents, .. servers]);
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
            LogStatus(reading.Name, source: "agent", Describe(reading.Response));
            loop.Node.ApplyAndWake(new PeerResponded(reading));
        }
    }

    private async Task PollServerAsync(ServerAddress server, TimeSpan timeout)
    {
        var polledAt = Instant.Now(loop.Clock);
        var state = await loop.Faults.EvaluateAsync(
            "a query of the previous primary",
            () => postgres.QueryRemoteRoleAsync(server.ConnUrl ?? "", timeout),
            RemoteServerState.Unreachable
        );
        LogStatus(server.Name, source: "server", Describe(state));
        loop.Node.ApplyAndWake(new PeerServerPolled(server.Name, polledAt, state));
    }

    private void LogStatus(NodeName name, string source, string status) =>
        EffectsLog.PeerStatus(
            loop.Logger,
            _statusLogFilter.GetLevel(LogLevel.Information, $"{source} {name}", status),
            name,
            status
        );

    private static string Describe(RemoteServerState state) =>
        state switch
        {
            RemoteServerState.Primary => "its PostgreSQL runs as primary",
            RemoteServerState.Standby => "its PostgreSQL is in recovery",
            RemoteServerState.Stopped => "its PostgreSQL port refuses connections",
            RemoteServerState.Rejected => "its PostgreSQL rejected the query for its role",
            _ => "its PostgreSQL did not respond",
        };

    private static string Describe(PeerResponse response)
    {
        if (response is not PeerResponse.Answered status)
        {
            return (PeerResponse.Unreachable)response switch
            {
                { Failure: PeerFailure.Refused } => "connection refused, so its agent is not running",
                { Failure: PeerFailure.TlsFailed } => "unknown, because the TLS handshake failed",
                { Failure: PeerFailure.NoPosition } =>
                    "its agent responds, but its PostgreSQL is stopped or cannot be queried",
                _ => "unknown, because it did not respond",
            };
        }

        var role = status.InRecovery ? "in recovery" : "primary";
        return $"{status.StateText}, {role}, at {status.Position} on timeline {status.Timeline}";
    }
}
