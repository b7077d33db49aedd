using HaAgent.Model.Server;
using HaAgent.Runtime.Ports;

namespace HaAgent.Runtime.Effects;

/// <summary>
/// Runs the operator's <c>before_stop</c> script before a clean shutdown of PostgreSQL. The shutdown proceeds even if
/// the script fails. Fencing (the forced stop of a primary) never waits for the script.
/// </summary>
internal sealed class BeforeStopScript(IPostgresServer postgres, IOperatorScripts scripts, ISettingsSource settings)
{
    /// <summary>Runs the script, if one is configured. Returns when the script ends or the server exits.</summary>
    /// <exception cref="OperationCanceledException">The token was canceled.</exception>
    public async Task RunAsync(Action<string> setPhase, CancellationToken cancellationToken)
    {
        var (command, timeout) = (settings.Current.Commands.BeforeStop, settings.Current.ScriptTimeout);
        if (command.IsEmpty)
        {
            return;
        }

        setPhase("before_stop");
        await ServerExitRace.RunAsync(
            postgres,
            token => scripts.RunAsync("before_stop", command, timeout, token),
            cancellationToken
        );
    }
}
