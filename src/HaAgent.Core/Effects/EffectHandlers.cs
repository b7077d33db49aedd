namespace HaAgent.Core.Effects;

/// <summary>The components that execute the different kinds of decision.</summary>
internal sealed record EffectHandlers(
    StoreEffects Dcs,
    RequestEffects Requests,
    FailsafeEffects Failsafe,
    JobRunner Jobs,
    PeerPoller Peers
);
