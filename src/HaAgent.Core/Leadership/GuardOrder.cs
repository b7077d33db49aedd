using HaAgent.Core.Model;

namespace HaAgent.Core.Leadership;

/// <summary>What the lease guard is to be told.</summary>
public abstract record GuardOrder
{
    private GuardOrder() { }

    /// <summary>Nothing new.</summary>
    public sealed record Leave : GuardOrder;

    /// <summary>End the server at <paramref name="Deadline"/>.</summary>
    public sealed record Arm(Instant Deadline, Instant LeaseEnd, long LeaseId) : GuardOrder;

    /// <summary>Nothing here can write, or the operator answers for it.</summary>
    /// <param name="OnlyIfNothingRuns">No postmaster is known: whether it has left backends is to be seen first.</param>
    public sealed record Disarm(bool OnlyIfNothingRuns = false) : GuardOrder;

    /// <summary>It fired, its work is done and the key is given up: begin anew.</summary>
    public sealed record Reset : GuardOrder;

    /// <returns>False when the guard has fired meanwhile: what is here has lost.</returns>
    public bool GiveTo(ILeaseGuard guard)
    {
        ArgumentNullException.ThrowIfNull(guard);
        switch (this)
        {
            case Arm arm:
                return guard.TryArm(arm.Deadline, arm.LeaseEnd, arm.LeaseId);
            case Disarm disarm:
                return guard.TryDisarm(disarm.OnlyIfNothingRuns);
            case Reset:
                guard.Reset();
                return true;
            default:
                return !guard.Latest.Fired;
        }
    }
}
