namespace HaAgent.Model.Operations;

/// <summary>What a rollout needs from the local server. A failure is a <see cref="StepFailedException"/>.</summary>
public interface IServerRestarts
{
    /// <summary>The output of the last start that has made the server use its previous settings, or null.</summary>
    string? FallbackCause { get; }

    /// <summary>Returns a newly installed version, and the parameters that were changed outside of the agent.</summary>
    Task<string[]> FindExternalChangesAsync(CancellationToken cancellationToken);

    /// <summary>Saves the values in use of the changed parameters. A start that fails is repeated with them.</summary>
    Task SaveFallbackAsync(CancellationToken cancellationToken);
}
