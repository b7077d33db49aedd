using HaAgent.Configuration.Local;
using HaAgent.Hosting.Logging;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Runtime.Requests;

namespace HaAgent.Hosting.Settings;

/// <summary>Reads the local files again, and passes the result to the settings and to their listener.</summary>
/// <param name="startupConfiguration">The configuration against which changes that need a restart are found.</param>
/// <remarks>The methods perform blocking I/O, and their calls must not overlap.</remarks>
internal sealed class LocalReloader(SettingsSource settings, LocalConfiguration startupConfiguration, ILogger logger)
{
    /// <summary>Why the last reload of the local configuration was rejected; null if it was not.</summary>
    public string? LastError { get; private set; }

    public ReloadResults Results { get; } = new();

    /// <summary>Reads and applies the local configuration. An invalid one is logged, and changes nothing.</summary>
    public async Task ReloadAsync()
    {
        settings.Listener?.OnReloadStarted();
        LastError = null;
        var result = Results.Begin();
        try
        {
            var previous = settings.Options.Local;
            var reloaded = previous.Reload();
            if (reloaded is null)
            {
                HostLog.NothingReloaded(logger);
            }

            // All sections are read before any is applied, so an error in one section changes nothing. Continue even if
            // the local configuration is unchanged: the PostgreSQL configuration files must be rewritten, because they
            // may have been edited by hand.
            var options = reloaded is null
                ? settings.Options.WithCurrentCredentials()
                : settings.Options.WithReloadedSections(reloaded);
            if (!settings.TryApplyReloaded(options))
            {
                result.SetResult(new(HasFailed: true, "The reload was rejected. The member's log has the cause"));
                return;
            }

            // Report before the listener can move, which closes the operator's connection.
            result.SetResult(CheckBootstrap(previous, options.Local));
            await (settings.Listener?.ApplyReloadedOptionsAsync(options) ?? Task.CompletedTask);
            var ignored = options.Local.Schema.FindStartupOnlyChanges(startupConfiguration.Root, options.Local.Root);
            foreach (var setting in ignored)
            {
                HostLog.ChangeNeedsRestart(logger, setting);
            }

            if (reloaded is not null)
            {
                LogReloaded(reloaded);
            }
        }
        catch (ConfigurationException e)
        {
            LastError = e.Message;
            HostLog.ReloadRejected(logger, e.Message);
            result.TrySetResult(new(HasFailed: true, $"The previous configuration stays in force: {e.Message}"));
        }
        finally
        {
            settings.Listener?.OnReloadFinished();
        }
    }

    /// <summary>Applies the present content of the certificate, password and token files.</summary>
    /// <exception cref="ConfigurationException">A file is unusable.</exception>
    public async Task ReloadCredentialsAsync()
    {
        var options = settings.Options.WithCurrentCredentials();
        settings.ApplyCredentials(options);
        await (settings.Listener?.ApplyCredentialsAsync(options) ?? Task.CompletedTask);
    }

    private ReloadResult CheckBootstrap(LocalConfiguration previous, LocalConfiguration reloaded)
    {
        var inEffect = DynamicDocument.Parse(settings.DynamicJson) ?? [];
        if (
            BootstrapChange.Find(BootstrapSchema.Dcs.ReadOrDefault(previous.Root), reloaded, inEffect) is not { } change
        )
        {
            return new(HasFailed: false);
        }

        HostLog.BootstrapChangeIgnored(logger, change.Message);
        return new(HasFailed: change.ProtectsData, $"The rest of the file is applied. {change.Message}");
    }

    private void LogReloaded(LocalConfiguration reloaded)
    {
        foreach (var warning in reloaded.Warnings)
        {
            HostLog.Notice(logger, warning);
        }

        HostLog.Reloaded(logger);
    }
}
