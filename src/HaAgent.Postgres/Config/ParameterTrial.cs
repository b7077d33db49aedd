using System.Collections.Immutable;
using System.Text.RegularExpressions;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres.Config;

/// <summary>Lets the installed server program check parameters before a server depends on them.</summary>
/// <remarks>
/// <c>postgres -C</c> reads a configuration file as a start does, prints one parameter and ends. That takes some 20 ms. Our parameters are read
/// in a directory of their own, so that a mistake in <c>postgresql.auto.conf</c> or in the base file is not blamed on them.
/// </remarks>
/// <param name="warn">Told when the check gave no result.</param>
internal sealed partial class ParameterTrial(
    ProcessRunner runner,
    Func<PostgresEffectiveConfiguration> configuration,
    Action<string> warn
)
{
    /// <summary>A start after a crash waits for it, and so does a session with the server that runs.</summary>
    private static readonly TimeSpan Within = TimeSpan.FromSeconds(3);

    /// <summary>An unknown name hides wrong values, so a second check may be necessary, and a last one to confirm that the rest is valid.</summary>
    private const int Looks = 3;

    /// <summary>Makes it write its messages in English and to us, whatever the file says.</summary>
    private static readonly string[] Speak =
    [
        "--log_min_messages=log",
        "--log_destination=stderr",
        "--lc_messages=C",
        "--log_line_prefix=",
    ];

    private volatile Verdict? _last;

    /// <summary>Check again next time: a file or a library on which a value depends may be there by then.</summary>
    public void Forget() => _last = null;

    /// <param name="program">The installed one.</param>
    /// <returns>The names among <paramref name="parameters"/> that it refuses; none when it could not be asked.</returns>
    public async Task<ImmutableHashSet<string>> RefusedAsync(
        ServerBinary.Known program,
        IReadOnlyDictionary<string, string> parameters,
        CancellationToken stop
    )
    {
        // It would lead the program to the real data directory, and to the files there.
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
                    var result = await ReadAsync(directory, left, stop).ConfigureAwait(false);
                    if (result.Succeeded)
                    {
                        _last = new(program, text, refused);
                        break;
                    }

                    var named = Named(result.Error).Where(left.ContainsKey).ToList();
                    if (named.Count == 0)
                    {
                        // Another try would end in the same way, and a start may be waiting.
                        warn(
                            "The parameters could not be tried before they are written, so PostgreSQL may refuse them all: "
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
            // If there is no space for the check, the server must still be started. It will report itself what it refuses.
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
        await File.WriteAllTextAsync(file, PostgresConfFile.Render(include: null, parameters, recovery: null), stop)
            .ConfigureAwait(false);
        var command = new Command(
            configuration().Tool("postgres"),
            ["-C", "max_connections", "-D", directory, "--config-file=" + file, .. Speak]
        );
        return await runner.RunAsync(command, Within, stop).ConfigureAwait(false);
    }

    internal static IEnumerable<string> Named(string complaints) =>
        Complaint().Matches(complaints).Select(match => match.Groups["name"].Value);

    /// <summary>All messages name their parameter in this way.</summary>
    [GeneratedRegex("parameter (name )?\"(?<name>[^\"]+)\"")]
    private static partial Regex Complaint();

    private sealed record Verdict(ServerBinary.Known Program, string Text, ImmutableHashSet<string> Refused);
}
