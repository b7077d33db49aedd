using HaAgent.Core.Node;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.State.Election;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Events;

/// <summary>Describes what a replica knew about the other members when it tried to acquire the leader lock.</summary>
internal static class ElectionSummary
{
    /// <summary>Returns null unless the local server is a replica whose LSN is known.</summary>
    public static string? Describe(NodeView view)
    {
        if (!view.IsReplica() || !view.Position().IsKnown)
        {
            return null;
        }

        var peers = view
            .State.Peers.Readings.Values.OrderBy(reading => reading.Name.Value, StringComparer.Ordinal)
            .Select(reading => $"{reading.Name} {DescribePeer(view, reading)}");
        return string.Join("; ", peers.Prepend($"{view.Self} was at LSN {view.Position()}"));
    }

    private static string DescribePeer(NodeView view, PeerReading reading) =>
        reading.Response switch
        {
            PeerResponse.Answered { Tags.NoFailover: true } => "had the tag nofailover",
            PeerResponse.Answered { WatchdogFailed: true } => "had no usable watchdog",
            PeerResponse.Answered { Position.IsKnown: true } peer => DescribeLsn(view, reading.Name, peer.Position),
            PeerResponse.Unreachable { Failure: not PeerFailure.NoPosition } => "was unreachable",
            _ => "reported no LSN",
        };

    private static string DescribeLsn(NodeView view, NodeName name, Lsn position) =>
        Eligibility.ExceedsLagLimit(view, name, position)
            ? $"was at {position}, and exceeded maximum_lag_on_failover"
            : $"was at {position}";
}
