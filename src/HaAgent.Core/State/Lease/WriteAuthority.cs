using HaAgent.Model.Values;

namespace HaAgent.Core.State.Lease;

/// <summary>Write authority: the permission for the local server to accept writes until a deadline.</summary>
public closed record WriteAuthority
{
    /// <summary>When the authority expires. The server must not be writable from then on.</summary>
    public abstract Instant Until { get; }

    /// <summary>The latest time at which a fast shutdown must begin.</summary>
    public abstract Instant FenceAt { get; }

    /// <summary>The time after which no client backend may exist.</summary>
    public abstract Instant GuardAt { get; }

    public bool HasExpired(Instant at) => at >= Until;

    /// <summary>
    /// Caps a <see cref="Lease"/> or a <see cref="Provisional"/> authority at the deadlines of
    /// <paramref name="newLease"/>. Other kinds of authority are returned unchanged.
    /// </summary>
    /// <remarks>
    /// Called before a request that may move the leader key to a shorter lease. The response may be lost, so the node
    /// must assume that the request succeeded. The cap is safe, because any lease requested from now on ends no earlier
    /// than <paramref name="newLease"/>.
    /// </remarks>
    public virtual WriteAuthority LimitTo(LeaseTimes newLease) => this;

    /// <summary>A confirmed lease on the leader key.</summary>
    public sealed record Lease(LeaseTimes Times) : WriteAuthority
    {
        public override Instant Until => Times.LeaseEnd;
        public override Instant FenceAt => Times.FenceAt;
        public override Instant GuardAt => Times.GuardAt;

        public override WriteAuthority LimitTo(LeaseTimes newLease) =>
            newLease.LeaseEnd < Times.LeaseEnd ? new Lease(newLease with { SentAt = Times.SentAt }) : this;
    }

    /// <summary>
    /// The authority that replaces the lease during a DCS outage in <c>failsafe_mode</c>: every other member has
    /// promised not to become leader. The deadlines count from just before the failsafe requests were sent.
    /// </summary>
    public sealed record FailsafePromises(LeaseTimes Times) : WriteAuthority
    {
        public override Instant Until => Times.LeaseEnd;
        public override Instant FenceAt => Times.FenceAt;
        public override Instant GuardAt => Times.GuardAt;
    }

    /// <summary>
    /// The cluster is paused (<c>pause: true</c>). The operator decides which server is primary, so there is no
    /// deadline.
    /// </summary>
    public sealed record Pause : WriteAuthority
    {
        public override Instant Until => Instant.Never;
        public override Instant FenceAt => Instant.Never;
        public override Instant GuardAt => Instant.Never;
    }

    /// <summary>
    /// This node is bootstrapping the cluster under the <c>/initialize</c> key. There is no leader key yet, and no
    /// other member can have a copy of the data.
    /// </summary>
    public sealed record Bootstrap : WriteAuthority
    {
        public override Instant Until => Instant.Never;
        public override Instant FenceAt => Instant.Never;
        public override Instant GuardAt => Instant.Never;
    }

    /// <summary>
    /// The server may be a primary whose lease is not verified yet but may still be valid, for example after a restart
    /// of the agent.
    /// </summary>
    /// <param name="Deadline">
    /// The last known deadline, such as the one inherited from the previous agent process. If there is none,
    /// <c>retry_timeout</c> after the primary was found.
    /// </param>
    public sealed record Provisional(Instant Deadline) : WriteAuthority
    {
        /// <summary>
        /// The time reserved for a fast shutdown before the deadline. At the deadline, the lease guard process stops
        /// the server.
        /// </summary>
        internal static readonly TimeSpan Margin = TimeSpan.FromMilliseconds(500);

        public override Instant Until => Deadline;
        public override Instant FenceAt => Deadline - Margin;
        public override Instant GuardAt => Deadline;

        public override WriteAuthority LimitTo(LeaseTimes newLease) =>
            newLease.GuardAt < Deadline ? new Provisional(newLease.GuardAt) : this;
    }

    /// <summary>The server must not accept writes.</summary>
    public sealed record None : WriteAuthority
    {
        // Not the smallest instant: the time left until that would overflow and become positive.
        private static readonly Instant LongAgo = Instant.Zero - TimeSpan.FromDays(1);

        public override Instant Until => LongAgo;
        public override Instant FenceAt => LongAgo;
        public override Instant GuardAt => LongAgo;
    }
}
