using HaAgent.Core.Model;

namespace HaAgent.Core.Leadership;

/// <summary>Write authority: the permission for the local server to accept writes until a deadline.</summary>
public abstract record NodeAuthority
{
    private NodeAuthority() { }

    /// <summary>When the authority expires. The server must not be writable from then on.</summary>
    public abstract Instant Until { get; }

    /// <summary>The latest time at which a fast shutdown must begin.</summary>
    public abstract Instant FenceAt { get; }

    /// <summary>The time after which no client backend may exist.</summary>
    public abstract Instant GuardAt { get; }

    public bool HasRunOut(Instant at) => at >= Until;

    /// <summary>
    /// Caps an authority that depends on a lease at the deadlines of <paramref name="fresh"/>. Other kinds are
    /// unchanged.
    /// </summary>
    /// <remarks>
    /// Called before a request that may move the leader key to a shorter lease. The response may be lost, so the node
    /// must assume that the request succeeded. Any lease requested from now on lasts at least as long as
    /// <paramref name="fresh"/>.
    /// </remarks>
    public virtual NodeAuthority NoLongerThan(LeaseTimes fresh) => this;

    /// <summary>A confirmed lease on the leader key.</summary>
    public sealed record Lease(LeaseTimes Times) : NodeAuthority
    {
        public override Instant Until => Times.LeaseEnd;
        public override Instant FenceAt => Times.FenceAt;
        public override Instant GuardAt => Times.GuardAt;

        public override NodeAuthority NoLongerThan(LeaseTimes fresh) =>
            fresh.LeaseEnd < Times.LeaseEnd ? new Lease(fresh with { SentAt = Times.SentAt }) : this;
    }

    /// <summary>
    /// Replaces the lease during a DCS outage in <c>failsafe_mode</c>: every other member has promised not to become
    /// leader. The deadlines count from just before the requests were sent.
    /// </summary>
    public sealed record Consent(LeaseTimes Times) : NodeAuthority
    {
        public override Instant Until => Times.LeaseEnd;
        public override Instant FenceAt => Times.FenceAt;
        public override Instant GuardAt => Times.GuardAt;
    }

    /// <summary>
    /// The cluster is paused (<c>pause: true</c>). The operator decides which server is primary, so there is no
    /// deadline.
    /// </summary>
    public sealed record Pause : NodeAuthority
    {
        public override Instant Until => Instant.Never;
        public override Instant FenceAt => Instant.Never;
        public override Instant GuardAt => Instant.Never;
    }

    /// <summary>
    /// This node is bootstrapping the cluster under the <c>/initialize</c> key. There is no leader key yet, and no
    /// other member can have a copy of the data.
    /// </summary>
    public sealed record Bootstrap : NodeAuthority
    {
        public override Instant Until => Instant.Never;
        public override Instant FenceAt => Instant.Never;
        public override Instant GuardAt => Instant.Never;
    }

    /// <summary>The agent found a running primary whose lease is not verified yet and may still be valid.</summary>
    /// <param name="DecideBy">
    /// The deadline left by the previous agent process, or else <c>retry_timeout</c> after the primary was found.
    /// </param>
    public sealed record Provisional(Instant DecideBy) : NodeAuthority
    {
        /// <summary>The time reserved for a fast shutdown before the lease guard fires.</summary>
        internal static readonly TimeSpan Margin = TimeSpan.FromMilliseconds(500);

        public override Instant Until => DecideBy;
        public override Instant FenceAt => DecideBy - Margin;
        public override Instant GuardAt => DecideBy;

        public override NodeAuthority NoLongerThan(LeaseTimes fresh) =>
            fresh.GuardAt < DecideBy ? new Provisional(fresh.GuardAt) : this;
    }

    /// <summary>The server must not accept writes.</summary>
    public sealed record None : NodeAuthority
    {
        public override Instant Until => new(long.MinValue);
        public override Instant FenceAt => new(long.MinValue);
        public override Instant GuardAt => new(long.MinValue);
    }
}
