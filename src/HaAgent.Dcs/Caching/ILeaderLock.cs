using HaAgent.Dcs.Transport;
using HaAgent.Model.Cluster;

namespace HaAgent.Dcs.Caching;

/// <summary>The leader lock of one backend. <see cref="IDcsLock"/> states what each request guarantees.</summary>
internal interface ILeaderLock
{
    Task<LeaseResult> AcquireAsync(DcsVersion? syncVersion, DcsCall call);

    Task<LeaseResult> ForceAcquireAsync(DcsCall call);

    Task<LeaseResult> RenewAsync(bool mayCreate, DcsCall call);

    Task<LeaseResult> ReclaimAsync(DcsVersion expected, DcsCall call);

    Task<WriteOutcome> ReleaseAsync(DcsCall call);
}
