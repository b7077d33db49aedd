using System.Collections.Immutable;
using System.Text.RegularExpressions;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Parameters;
using HaAgent.Postgres.Processes;
using HaAgent.Postgres.Settings;

namespace HaAgent.Postgres.ConfigFiles;

/// <summary>
/// Validates parameters with the installed <c>postgres</c> executable before they are written to the server's files.
/// </summary>
/// <remarks>
/// <c>postgres -C</c> reads a configuration file in the same way as a starting server, prints one parameter, and exits
/// in about 20 ms. The check runs in a temporary directory, so that errors in <c>postgresql.auto.conf</c> or
/// <c>postgresql.base.conf</c> are not attributed to the checked parameters.
/// </remarks>
/// <param name="warn">Receives a message if the check is inconclusive.</param>
internal sealed partial class ParameterDryRun(
    ProcessRunner runner,
    Func<PostgresEffectiveConfiguration> configuration,
    Action<string> warn
)
{
    /// <summary>
    /// Kept short, because a restart after a crash or an open SQL session may be waiting for the check.
    /// </summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    /// <summary>
    /// If a name is unknown, PostgreSQL does not report invalid values. A second run finds those values, and a third
    /// confirms that the remaining parameters are valid.
    /// </summary>
    private const int MaxRuns = 3;

    /// <summary>Forces English messages on standard error, regardless of the file's settings.</summary>
    private static readonly string[] LoggingArguments =
    [
        "--log_min_messages=log",
        "--log_destination=stderr",
        "--lc_messages=C",
        "--log_line_prefix=",
    ];

    private volatile CachedResult? _lastResult;

    /// <summary>
    /// Discards the cached result. A rejected value may have become valid, if a file or library that it needs has been
    /// installed.
    /// </summary>
    public void ClearCache() => _lastResult = null;

    /// <summary>
    /// Returns the names among <paramref name="parameters"/> that PostgreSQL rejects. The result is empty if the check
    /// could not be run.
    /// </summary>
    /// <param name="binary">The installed <c>postgres</c> executable.</param>
    public async Task<ImmutableHashSet<string>> FindRejectedAsync(
        ServerBinary.BinaryInfo binary,
        IReadOnlyDictionary<string, string> parameters,
        CancellationToken cancellationToken
    )
    {
        // data_directory would make postgres read the files of the real data directory.
        parameters = parameters
            .Where(pair => !pair.Key.Equals("data_directory", StringComparison.OrdinalIgnoreCase))
            .ToDictionary(StringComparer.OrdinalIgnoreCase);
        var text = PostgresConfFile.Render(include: null, parameters, recovery: null);
        if (_lastResult is { } last && last.Binary == binary && last.Text == text)
        {
            return last.Rejected;
        }

        var rejected = ImmutableHashSet.Create<string>(StringComparer.OrdinalIgnoreCase);
        try
        {
            var directory = Directory.CreateTempSubdirectory("haagent-trial-").FullName;
            try
            {
                for (var run = 0; run < MaxRuns; run++)
                {
                    var remaining = parameters
                        .Where(pair => !rejected.Contains(pair.Key))
                        .ToDictionary(StringComparer.OrdinalIgnoreCase);
                    var result = await RunPostgresAsync(directory, remaining, cancellationToken);
                    if (result.Succeeded)
                    {
                        _lastResult = new CachedResult(binary, text, rejected);
                        break;
                    }

                    var reportedNames = ParseParameterNames(result.Error).Where(remaining.ContainsKey).ToList();
                    if (reportedNames.Count == 0)
                    {
                        // Another run would fail in the same way, and a start may be waiting.
                        warn(
                            "The parameters could not be validated before they are written, so PostgreSQL may reject them all: "
                                + result.ErrorSummary.Replace(directory + "/", "", StringComparison.Ordinal)
                        );
                        break;
                    }

                    rejected = rejected.Union(reportedNames);
                }
            }
            finally
            {
                Directory.Delete(directory, recursive: true);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The server must start even if there is no disk space for the check. It reports invalid parameters itself.
        }

        return rejected;
    }

    private async Task<ProcessResult> RunPostgresAsync(
        string directory,
        Dictionary<string, string> parameters,
        CancellationToken cancellationToken
    )
    {
        var file = Path.Combine(directory, "trial.conf");
        await File.WriteAllTextAsync(
            file,
            PostgresConfFile.Render(include: null, parameters, recovery: null),
            cancellationToken
        );
        var command = new Command(
            configuration().GetToolPath("postgres"),
            ["-C", "max_connections", "-D", directory, "--config-file=" + file, .. LoggingArguments]
        );
        return await runner.RunAsync(command, Timeout, cancellationToken);
    }

    internal static IEnumerable<string> ParseParameterNames(string errorOutput) =>
        ParameterNamePattern().Matches(errorOutput).Select(match => match.Groups["name"].Value);

    /// <summary>Matches the parameter name in PostgreSQL's error messages.</summary>
    [GeneratedRegex("parameter (name )?\"(?<name>[^\"]+)\"")]
    private static partial Regex ParameterNamePattern();

    private sealed record CachedResult(ServerBinary.BinaryInfo Binary, string Text, ImmutableHashSet<string> Rejected);
}
