using System.Collections.Immutable;
using System.Text.RegularExpressions;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres.Config;

/// <summary>
/// Validates parameters with the installed <c>postgres</c> executable before they are written to the server's files.
/// </summary>
/// <remarks>
/// <c>postgres -C</c> reads a configuration file as a start would, prints one parameter, and exits in about 20 ms. The
/// parameters are checked in a temporary directory, so that errors in <c>postgresql.auto.conf</c> or in the base file
/// are not attributed to them.
/// </remarks>
/// <param name="warn">Receives a message if the check is inconclusive.</param>
internal sealed partial class ParameterTrial(
    ProcessRunner runner,
    Func<PostgresEffectiveConfiguration> configuration,
    Action<string> warn
)
{
    /// <summary>
    /// Kept short, because a restart after a crash or an open SQL session may be waiting for the check.
    /// </summary>
    private static readonly TimeSpan Within = TimeSpan.FromSeconds(3);

    /// <summary>
    /// An unknown name hides invalid values, so a second run may be needed, and a third to confirm that the remaining
    /// parameters are valid.
    /// </summary>
    private const int Looks = 3;

    /// <summary>Forces English messages on standard error, regardless of the file's settings.</summary>
    private static readonly string[] Speak =
    [
        "--log_min_messages=log",
        "--log_destination=stderr",
        "--lc_messages=C",
        "--log_line_prefix=",
    ];

    private volatile Verdict? _last;

    /// <summary>
    /// Discards the cached result. A file or library that a value depends on may have been installed since.
    /// </summary>
    public void Forget() => _last = null;

    /// <summary>
    /// Returns the names among <paramref name="parameters"/> that PostgreSQL rejects. The result is empty if the check
    /// could not be run.
    /// </summary>
    /// <param name="program">The installed <c>postgres</c> executable.</param>
    public async Task<ImmutableHashSet<string>> RefusedAsync(
        ServerBinary.Known program,
        IReadOnlyDictionary<string, string> parameters,
        CancellationToken stop
    )
    {
        // data_directory would make postgres read the files of the real data directory.
        parameters = parameters
            .Where(pair => !pair.Key.Equals("data_directory", StringComparison.OrdinalIgnoreCase))
            .ToDictionary(StringComparer.OrdinalIgnoreCase);
        var text = PostgresConfFile.Render(include: null, parameters, recovery: null);
        if (_last is { } last && last.Program == program && last.Text == text)
        {
            return last.Refused;
        }

        var refused = ImmutableHashSet.Create<string>(StringComparer.OrdinalIgnoreCase);
        try
        {
            var directory = Directory.CreateTempSubdirectory("haagent-trial-").FullName;
            try
            {
                for (var look = 0; look < Looks; look++)
                {
                    var left = parameters
                        .Where(pair => !refused.Contains(pair.Key))
                        .ToDictionary(StringComparer.OrdinalIgnoreCase);
                    var result = await ReadAsync(directory, left, stop);
                    if (result.Succeeded)
                    {
                        _last = new Verdict(program, text, refused);
                        break;
                    }

                    var named = Named(result.Error).Where(left.ContainsKey).ToList();
                    if (named.Count == 0)
                    {
                        // Another run would fail in the same way, and a start may be waiting.
                        warn(
                            "The parameters could not be validated before they are written, so PostgreSQL may reject them all: "
                                + result.Complaint.Replace(directory + "/", "", StringComparison.Ordinal)
                        );
                        break;
                    }

                    refused = refused.Union(named);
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

        return refused;
    }

    private async Task<ProcessResult> ReadAsync(
        string directory,
        Dictionary<string, string> parameters,
        CancellationToken stop
    )
    {
        var file = Path.Combine(directory, "trial.conf");
        await File.WriteAllTextAsync(file, PostgresConfFile.Render(include: null, parameters, recovery: null), stop);
        var command = new Command(
            configuration().Tool("postgres"),
            ["-C", "max_connections", "-D", directory, "--config-file=" + file, .. Speak]
        );
        return await runner.RunAsync(command, Within, stop);
    }

    internal static IEnumerable<string> Named(string complaints) =>
        Complaint().Matches(complaints).Select(match => match.Groups["name"].Value);

    /// <summary>Matches the parameter name in PostgreSQL's error messages.</summary>
    [GeneratedRegex("parameter (name )?\"(?<name>[^\"]+)\"")]
    private static partial Regex Complaint();

    private sealed record Verdict(ServerBinary.Known Program, string Text, ImmutableHashSet<string> Refused);
}
