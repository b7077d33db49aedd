using HaAgent.Core.Leadership;
using HaAgent.Core.Server;

namespace HaAgent.Core.Node;

/// <summary>What the lease guard is to be told, as a function of what is known.</summary>
internal static class GuardOrders
{
    /// <summary>After each cycle.</summary>
    public static GuardOrder For(NodeView view)
    {
        if (view.Guard.Fired)
        {
            return view.Guard.NothingRuns && view.NothingComesUp() && view.Cluster is not null && !view.HasKey()
                ? new GuardOrder.Reset()
                : new GuardOrder.Leave();
        }

        if (view.State.Server.IsBeingFenced)
        {
            return new GuardOrder.Leave(); // the ladder disarms when no client is left, not when it begins
        }

        return view.MayBeWritable() || view.Job is { Spec: JobSpec.StartPrimary or JobSpec.Promote }
            ? ToBecomeWritable(view)
            : new GuardOrder.Disarm(OnlyIfNothingRuns: !view.Running());
    }

    /// <summary>Before a promotion or a start as primary.</summary>
    public static GuardOrder ToBecomeWritable(NodeView view) =>
        view.Authority switch
        {
            NodeAuthority.Bootstrap => new GuardOrder.Disarm(),

            // A pause that only the cache on disk knows of may have ended long ago: what was armed stays armed.
            NodeAuthority.Pause => view.Cluster is not null ? new GuardOrder.Disarm() : new GuardOrder.Leave(),
            NodeAuthority.None => new GuardOrder.Leave(), // what was promised last still counts
            NodeAuthority.Consent consent => new GuardOrder.Arm(consent.GuardAt, consent.Until, LeaseId: 0),
            var authority => new GuardOrder.Arm(authority.GuardAt, authority.Until, view.State.Leadership.LeaseId),
        };
}
