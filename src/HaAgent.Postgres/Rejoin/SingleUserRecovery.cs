using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres.Rejoin;

/// <summary>
/// Brings a crashed data directory to a clean state with a stand-alone backend, so that pg_rewind can read where it
/// ends.
/// </summary>
/// <remarks>
/// A stand-alone backend refuses standby mode, so the signal files are removed; the next start writes them again. The archive command is
/// replaced by one that always fails, so that no WAL is removed that the rewind needs. The old archive status would prevent that, so it is
/// removed.
/// </remarks>
internal sealed class SingleUserRecovery(ServerContext context)
{
    private static readonly TimeSpan Within = TimeSpan.FromHours(12);

    /// <returns>What failed; null when the data directory was recovered.</returns>
    public async Task<string?> RunAsync(CancellationToken stop)
    {
        var status = Path.Combine(context.DataDirectory, "pg_wal", "archive_status");
        foreach (var file in Directory.Exists(status) ? Directory.EnumerateFiles(status) : [])
        {
            File.Delete(file);
        }

        File.Delete(Path.Combine(context.DataDirectory, DataDirectoryReader.StandbySignal));
        File.Delete(Path.Combine(context.DataDirectory, "recovery.signal"));
        List<string> arguments = ["--single", "-D", context.DataDirectory];
        foreach (var (name, value) in OptionsOfLastStart())
        {
            arguments.AddRange(["-c", $"{name}={value}"]);
        }

        // If a name occurs twice, the last one is used. In a directory that was copied by hand, the last start was that of the original.
        // Debian's pg_ctlcluster names the configuration file in another form (-c), which is not read back.
        var configurationFile = context.Files.ConfPath(context.Configuration);
        if (File.Exists(configurationFile))
        {
            arguments.AddRange(["-c", "config_file=" + configurationFile]);
            StatisticsFolder.Prepare(
                configurationFile,
                context.DataDirectory,
                context.Binary.LastVersion,
                context.Warn
            );
        }

        arguments.AddRange([
            "-c",
            "data_directory=" + context.DataDirectory,
            "-c",
            "archive_mode=on",
            "-c",
            "archive_command=false",
            "template1",
        ]);
        var command = new Command(context.Configuration.Tool("postgres"), arguments)
        {
            Environment = context.EnvironmentForServer(),
        };
        var result = await context.Runner.RunAsync(command, Within, stop).ConfigureAwait(false);
        return result.Succeeded ? null : result.Complaint;
    }

    /// <summary>Returns the <c>--name=value</c> arguments in the content of <c>postmaster.opts</c>.</summary>
    /// <remarks>PostgreSQL writes the program unquoted, then each argument in double quotes without escaping.</remarks>
    internal static IEnumerable<(string Name, string Value)> ParseOptions(string content)
    {
        var start = content.IndexOf(" \"-", StringComparison.Ordinal);
        var end = content.LastIndexOf('"');
        if (start < 0 || end < start + 2)
        {
            yield break;
        }

        foreach (var argument in content[(start + 2)..end].Split("\" \""))
        {
            if (argument.Split('=', 2) is [['-', '-', .. var name], var value])
            {
                yield return (name.Replace('-', '_'), value);
            }
        }
    }

    private IEnumerable<(string Name, string Value)> OptionsOfLastStart()
    {
        var path = Path.Combine(context.DataDirectory, "postmaster.opts");
        return File.Exists(path) ? ParseOptions(File.ReadAllText(path)) : [];
    }
}
