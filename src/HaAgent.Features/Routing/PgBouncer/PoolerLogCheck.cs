using System.Text.RegularExpressions;
using HaAgent.Features.Health.Server;
using HaAgent.Model.Findings;
using HaAgent.Model.Values;
using HaAgent.Platform.Processes;
using static HaAgent.Features.Health.Server.LogRule;
using static HaAgent.Model.Findings.FindingCatalog;

namespace HaAgent.Features.Routing.PgBouncer;

/// <summary>Finds the errors that only PgBouncer's log shows. Calls may block, and must not overlap.</summary>
public sealed partial class PoolerLogCheck
{
    internal static readonly LogRule[] Rules =
    [
        Repeated(PoolerErrors, "PgBouncer has run out of file descriptors", "Too many open files") with
        {
            IsRateLimited = true,
        },
        Repeated(PoolerErrors, "TLS handshakes with PgBouncer keep failing", "TLS handshake error"),
        Repeated(PoolerErrors, "PgBouncer keeps failing to log in to PostgreSQL", "server login"),
        Repeated(PoolerErrors, "PgBouncer keeps refusing logins", "authentication failed", "no such ", "rejected"),
        Repeated(PoolerErrors, "PgBouncer keeps sending errors to clients", "pooler error: "),
    ];

    private readonly LogClassifier _classifier = new(Rules);
    private LogTail? _file;

    /// <param name="path">PgBouncer's <c>logfile</c>. It is read only if the agent's user owns it.</param>
    public IEnumerable<Finding> Run(string path, AdviceCommands commands, Instant now)
    {
        if (_file?.Path != path)
        {
            _file = new LogTail(path, 0);
            _file.ReadNext(); // These messages are of unknown age.
        }

        var errors = Error().Matches(_file.ReadNext()).Select(match => $"ERROR:  {match.Groups["text"]}");
        _classifier.Add(errors, [LogCondition.Repeated], now);
        return _classifier.GetFindings(commands, now);
    }

    /// <summary>Excludes the admin console, idle clients, and the connections that each failover ends.</summary>
    [GeneratedRegex(
        """
            \]\s(WARNING|ERROR)\s
            (?!\S+\spgbouncer/|.*(client_idle_timeout|server\sconn\scrashed|database\sremoved))
            (C-\S+\s)?(?<text>.*)
            """,
        RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture
    )]
    private static partial Regex Error();
}
