using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.State.Election;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;
using HaAgent.Runtime.Ports;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Effects;

/// <summary>Polls the other members for their WAL positions, and reports each response as an event.</summary>
internal sealed class PeerPoller(IPeers peers, IServerProbe postgres, LoopServices loop)
{
    private readonly RepeatFilter _statusLogFilter = new(loop.Clock, LogLevel.Information, TimeSpan.FromSeconds(30));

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
        await Task.WhenAll([localProbe, .. addresses.Select(peer => PollOneAsync(view, peer, timeout))]);
        loop.Node.ApplyAndWake(new PeerPollEnded());
    }

    private async Task PollOneAsync(NodeView view, PeerAddress peer, TimeSpan timeout)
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
        foreach (var agentReading in readings)
        {
            var reading = await AddServerStateAsync(view, agentReading, timeout);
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

    /// <summary>Asks the previous leader's server for its role if its agent is not running.</summary>
    private async Task<PeerReading> AddServerStateAsync(NodeView view, PeerReading reading, TimeSpan timeout)
    {
        if (
            reading.Response is not PeerResponse.Unreachable { Failure: PeerFailure.Refused } refused
            || reading.Name != view.State.Dcs.Loss?.Leader
        )
        {
            return reading;
        }

        // Report the refusal first, or the election would soon continue as if the host were lost.
        loop.Node.ApplyAndWake(new PeerResponded(reading));
        var url = view.State.Dcs.LastWithLeader?.LeaderMember?.ConnUrl ?? "";
        var state = await loop.Faults.EvaluateAsync(
            "a query of the previous leader's server",
            () => postgres.QueryRemoteRoleAsync(url, timeout),
            RemoteServerState.Unreachable
        );
        return reading with { Response = refused with { Server = state } };
    }

    private static string Describe(PeerResponse response)
    {
        if (response is not PeerResponse.Answered status)
        {
            return (PeerResponse.Unreachable)response switch
            {
                { Server: RemoteServerState.Primary } => "its agent is not running, but its PostgreSQL runs as primary",
                { Server: RemoteServerState.Standby } => "its agent is not running, and its PostgreSQL is in recovery",
                { Server: RemoteServerState.Stopped } => "neither its agent nor its PostgreSQL is running",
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
