namespace HaAgent.Operations.Steps;

/// <summary>Archives all commits before a restore, whose target may be reachable even if that fails.</summary>
internal sealed class TryArchiveWalStep : ArchiveWalStep
{
    public override FailureEffect OnFailure => FailureEffect.Warn;
}
