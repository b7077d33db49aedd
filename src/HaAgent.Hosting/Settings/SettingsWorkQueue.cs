using HaAgent.Hosting.Logging;
using HaAgent.Model.Settings;
using HaAgent.Platform.Threading;

namespace HaAgent.Hosting.Settings;

/// <summary>
/// Runs the reloads and the saves of a <see cref="SettingsSource"/> on the thread pool, one at a time and in order. Not
/// thread-safe.
/// </summary>
internal sealed class SettingsWorkQueue(ILogger logger)
{
    private Task _last = Task.CompletedTask;

    /// <summary>Queues the work, and returns without running any of it.</summary>
    public void Enqueue(Func<Task> work) =>
        _last = RunAfterAsync(_last, work).Observe("applying or saving changed settings", logger);

    private async Task RunAfterAsync(Task previous, Func<Task> work)
    {
        await previous.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            await work();
        }
        catch (ConfigurationException e)
        {
            HostLog.ReloadRejected(logger, e.Message);
        }
    }
}
