using HaAgent.Configuration.Local;
using HaAgent.Hosting.Logging;
using HaAgent.Hosting.Options;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Postgres.Configuration.Settings;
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
            var previous = settings.Options;
            var reloaded = previous.Local.Reload();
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
            result.SetResult(CheckChanges(previous, options));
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

    /// <summary>Names the changes that have no effect, one on each line.</summary>
    private ReloadResult CheckChanges(AgentOptions previous, AgentOptions reloaded)
    {
        var local = reloaded.Local;
        var notices = IneffectiveSettings.FindInLocal(previous.Postgres, reloaded.Postgres).ToList();
        notices.ForEach(notice => HostLog.Notice(logger, notice));

        // The caller logs these.
        notices.AddRange(local.Warnings.Except(previous.Local.Warnings));
        notices.AddRange(
            from setting in local.Schema.FindStartupOnlyChanges(startupConfiguration.Root, local.Root)
            select $"{setting} has no effect until the agent is restarted."
        );

        var inEffect = DynamicDocument.Parse(settings.DynamicJson) ?? [];
        var change = BootstrapChange.Find(BootstrapSchema.Dcs.ReadOrDefault(previous.Local.Root), local, inEffect);
        if (change is not null)
        {
            HostLog.BootstrapChangeIgnored(logger, change.Message);
            notices.Add($"The rest of the file is applied. {change.Message}");
        }

        return new(change?.ProtectsData == true, notices.Count > 0 ? string.Join('\n', notices) : null);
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
