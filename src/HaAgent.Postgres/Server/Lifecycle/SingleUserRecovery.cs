using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Platform.Processes;
using HaAgent.Postgres.Configuration.Files;
using HaAgent.Postgres.Configuration.Parameters;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Monitoring;

namespace HaAgent.Postgres.Server.Lifecycle;

/// <summary>
/// Runs a single-user backend, which completes any crash recovery and shuts down cleanly, as pg_rewind requires.
/// </summary>
/// <remarks>
/// Single-user mode does not support standby mode, so the signal files are removed. The next start recreates them.
/// <c>wal_keep_size</c> is at its maximum, so that the recovery recycles no WAL and changes no archive status.
/// </remarks>
internal sealed class SingleUserRecovery(ServerContext context)
{
    /// <summary>Runs the recovery.</summary>
    /// <returns>An error message, or null if the data directory was recovered.</returns>
    public Task<ErrorMessage?> RunAsync(CancellationToken cancellationToken) => RunAsync([], cancellationToken);

    /// <summary>
    /// Records a higher <c>wal_level</c> in the control file of a former primary that ran with <c>minimal</c>.
    /// PostgreSQL would otherwise refuse to start it in recovery. Does nothing for any other server.
    /// </summary>
    /// <returns>An error message, or null if there was none.</returns>
    public async Task<ErrorMessage?> RaiseMinimalWalLevelAsync(CancellationToken cancellationToken)
    {
        var directory = new DataDirectoryReader(context.Options, context.CreationMarker, context.RewindMarker).Read();
        if (directory is not DataDirectory.Initialized { WasPrimary: true, HasBackupLabel: false })
        {
            return null;
        }

        var control = await context.ControlData.ReadAsync(cancellationToken);
        return control.GetValueOrDefault("wal_level setting") == "minimal"
            ? await RunAsync(["-c", "wal_level=replica"], cancellationToken)
            : null;
    }

    private async Task<ErrorMessage?> RunAsync(string[] overrides, CancellationToken cancellationToken)
    {
        File.Delete(Path.Combine(context.DataDirectory, DataDirectoryReader.StandbySignal));
        File.Delete(Path.Combine(context.DataDirectory, "recovery.signal"));
        List<string> arguments = ["--single", "-D", context.DataDirectory];
        foreach (var (name, value) in ReadOptionsOfLastStart())
        {
            arguments.AddRange(["-c", $"{name}={value}"]);
        }

        // Set the paths explicitly. If the data directory was copied manually, the options of the last start still name
        // the original directory. Also, Debian's pg_ctlcluster passes the configuration file with -c, which
        // ParseOptions ignores.
        var configurationFile = context.Configuration.ConfPath;
        if (File.Exists(configurationFile))
        {
            arguments.AddRange(["-c", "config_file=" + configurationFile]);
            StatsTempDirectory.Prepare(
                configurationFile,
                context.DataDirectory,
                context.Binary.LastVersion,
                context.Warn
            );
        }

        arguments.AddRange(SessionSettings.ForAgent(context.Binary.LastVersion, isSuperuser: true).ToServerArguments());
        arguments.AddRange([
            "-c",
            "data_directory=" + context.DataDirectory,
            "-c",
            "archive_mode=off",
            "-c",
            "wal_keep_size=2147483647",
            "-c",
            "lc_messages=C",
            .. overrides,
            "template1",
        ]);
        var command = new Command(context.Configuration.GetToolPath("postgres"), arguments)
        {
            Environment = context.PrepareServerEnvironment(),
        };
        var result = await new WorkProbe(context, "the crash recovery").RunAsync(command, cancellationToken);
        return result.Succeeded ? null : result.ErrorSummary;
    }

    /// <summary>Returns the <c>--name=value</c> arguments in the content of <c>postmaster.opts</c>.</summary>
    internal static IEnumerable<(string Name, string Value)> ParseOptions(string content)
    {
        foreach (var argument in PostmasterOptions.Split(content))
        {
            if (argument.Split('=', 2) is [var option, var value] && option.StartsWith("--", StringComparison.Ordinal))
            {
                yield return (option["--".Length..].Replace('-', '_'), value);
            }
        }
    }

    private IEnumerable<(string Name, string Value)> ReadOptionsOfLastStart()
    {
        var path = Path.Combine(context.DataDirectory, "postmaster.opts");
        return File.Exists(path) ? ParseOptions(File.ReadAllText(path)) : [];
    }
}
