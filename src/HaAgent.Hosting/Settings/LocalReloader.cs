using HaAgent.Configuration.Local;
using HaAgent.Hosting.Logging;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;

namespace HaAgent.Hosting.Settings;

/// <summary>Reads the local files again, and passes the result to the settings and to their listener.</summary>
/// <param name="startupConfiguration">The configuration against which changes that need a restart are found.</param>
/// <remarks>The methods perform blocking I/O, and their calls must not overlap.</remarks>
internal sealed class LocalReloader(SettingsSource settings, LocalConfiguration startupConfiguration, ILogger logger)
{
    /// <summary>Why the last reload of the local configuration was rejected; null if it was not.</summary>
    public string? LastError { get; private set; }

    /// <summary>Reads and applies the local configuration. An invalid one is logged, and changes nothing.</summary>
    public async Task ReloadAsync()
    {
        settings.Listener?.OnReloadStarted();
        LastError = null;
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
                return;
            }

            await (settings.Listener?.ApplyReloadedOptionsAsync(options) ?? Task.CompletedTask);
            var ignored = options.Local.Schema.FindStartupOnlyChanges(startupConfiguration.Root, options.Local.Root);
            foreach (var setting in ignored)
            {
                HostLog.ChangeNeedsRestart(logger, setting);
            }

            if (reloaded is not null)
            {
                LogReloaded(previous, reloaded);
            }
        }
        catch (ConfigurationException e)
        {
            LastError = e.Message;
            HostLog.ReloadRejected(logger, e.Message);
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

    private void LogReloaded(LocalConfiguration previous, LocalConfiguration reloaded)
    {
        foreach (var warning in reloaded.Warnings)
        {
            HostLog.Notice(logger, warning);
        }

        var inEffect = DynamicDocument.Parse(settings.DynamicJson) ?? [];
        if (BootstrapChange.Find(BootstrapSchema.Dcs.ReadOrDefault(previous.Root), reloaded, inEffect) is { } change)
        {
            HostLog.BootstrapChangeIgnored(logger, change.Settings, change.Command);
        }

        HostLog.Reloaded(logger);
    }
}
