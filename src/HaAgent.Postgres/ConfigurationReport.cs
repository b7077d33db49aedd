using System.Collections.Immutable;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Sql;

namespace HaAgent.Postgres;

/// <summary>
/// Queries the running server for the result of a configuration change: which parameters changed, which need a restart,
/// and which were rejected.
/// </summary>
internal sealed class ConfigurationReport(SqlSession session, ServerContext context)
{
    /// <summary>
    /// Values of parameters whose names contain one of these are not logged. Commands, connection strings and extension
    /// parameters may contain secrets.
    /// </summary>
    private static readonly string[] NotShown = ["_command", "_conninfo", "."];

    private Dictionary<string, string> _before = [];

    /// <summary>Records the settings in effect before a reload.</summary>
    public async Task BeginAsync() => _before = await SettingsAsync();

    /// <summary>Logs the parameters that the reload changed.</summary>
    public async Task ChangesAsync()
    {
        var now = await SettingsAsync();
        foreach (var (name, value) in now.OrderBy(pair => pair.Key, StringComparer.Ordinal))
        {
            if (_before.TryGetValue(name, out var old) && old != value)
            {
                var (from, to) = Array.Exists(NotShown, part => name.Contains(part, StringComparison.Ordinal))
                    ? ("...", "...")
                    : (old, value);
                PgLog.ParameterChanged(context.Log, name, from, to);
            }
        }
    }

    /// <summary>
    /// Backs up the configuration files if the server accepts the current <c>pg_hba.conf</c>. A later start may need to
    /// restore them.
    /// </summary>
    public async Task SaveTakenAsync()
    {
        // Read the files before querying the server: during a start, another job may write rules that the server
        // rejects.
        var files = context.Copies.Remember(context.Configuration);
        if (await TakesHbaAsync())
        {
            context.Copies.Save(files);
        }
    }

    /// <summary>Returns the parameters that need a restart, and logs the errors in all configuration files.</summary>
    public async Task<ImmutableArray<PendingParameter>> PendingAsync(ServerParameters parameters)
    {
        // The order matters: the session sets pending_restart only after it has read the files.
        var files = await session.QueryAsync(PostgresQueries.FileSettings);
        var waiting = await session.QueryAsync(PostgresQueries.PendingRestart);
        var pending = ImmutableArray.CreateBuilder<PendingParameter>();
        var byOthers = new List<string>();
        foreach (var row in waiting)
        {
            var name = (string)row[0]!;
            if (name == "hot_standby" || RecoveryParameters.Contains(name))
            {
                continue;
            }

            var about = new ParameterRow(
                name,
                (string)row[3]!,
                (string?)row[2],
                Minimum: null,
                Maximum: null,
                Values: [],
                Context: "postmaster"
            );
            var old = ParameterValue.ForPeople((string)row[1]!, about.Unit);
            var entry = files.LastOrDefault(file => name.Equals((string?)file[0], StringComparison.OrdinalIgnoreCase));
            var next = ControlledParameters.IsOnCommandLine(name)
                ? parameters.Values[name] // The command line overrides all files.
                : (string?)entry?[1] ?? (string?)row[4] ?? "?";
            if (ParameterValue.ForPeople(next, about) is var text && text != old)
            {
                pending.Add(new PendingParameter(name, old, text));
                if (IsByOthers(name, isOurs: row[5] is true, willBeOurs: entry?[5] is true, parameters))
                {
                    byOthers.Add(name);
                }
            }
        }

        foreach (var (name, wanted) in parameters.Wanted)
        {
            if (pending.All(entry => entry.Name != name))
            {
                pending.Add(new PendingParameter(name, parameters.Values[name], wanted));
            }
        }

        LogPendingRestart(pending, byOthers);
        Complain(files, [.. waiting.Select(row => ((string)row[0]!).ToLowerInvariant())]);
        return pending.ToImmutable();
    }

    private void LogPendingRestart(IEnumerable<PendingParameter> pending, List<string> byOthers)
    {
        foreach (var (name, old, next) in pending)
        {
            if (context.IsNews($"{name} {old} {next}"))
            {
                PgLog.ParameterWaits(
                    context.Log,
                    name,
                    SecretMask.Parameter(name, old),
                    SecretMask.Parameter(name, next)
                );
            }
        }

        if (
            byOthers.Count > 0
            && string.Join(", ", byOthers) is var names
            && context.IsNews($"{names} changed by others")
        )
        {
            PgLog.ChangedByOthers(context.Log, names);
        }
    }

    /// <summary>Whether the pending change was made outside the agent, in another file or with ALTER SYSTEM.</summary>
    /// <param name="isOurs">Whether the value in effect comes from the generated file.</param>
    /// <param name="willBeOurs">Whether the pending value comes from the generated file.</param>
    private static bool IsByOthers(string name, bool isOurs, bool willBeOurs, ServerParameters parameters)
    {
        // A parameter removed from the configuration falls back to another file or to its default. That is not an
        // external change.
        var isGivenUp = isOurs && !parameters.Values.ContainsKey(name);
        return !willBeOurs && !isGivenUp && !ControlledParameters.IsOnCommandLine(name);
    }

    /// <summary>Whether the server accepts the rules in <c>pg_hba.conf</c>. If not, the reason is logged.</summary>
    private async Task<bool> TakesHbaAsync()
    {
        var lines = await session.QueryAsync(PostgresQueries.HbaLines);
        var wrong = lines.FindAll(row => row[2] is true);
        foreach (var row in wrong)
        {
            context.Warn(
                $"pg_hba.conf line {row[0]}: {row[1]}. PostgreSQL rejects the whole file and keeps the previous rules: "
                    + "correct postgresql.pg_hba"
            );
        }

        if (lines.Count == 0)
        {
            context.Warn(
                "pg_hba.conf contains no rules. PostgreSQL rejects such a file and keeps the previous rules: "
                    + "correct postgresql.pg_hba"
            );
        }

        return lines.Count > 0 && wrong.Count == 0;
    }

    private void Complain(List<object?[]> files, HashSet<string> pendingNames)
    {
        foreach (var row in files)
        {
            // An entry without a file refers to a removed setting that needs a restart, such as a recovery setting
            // after a promotion.
            if (
                row is [var name, _, string error, string file, var line, _]
                && !(name is string known && pendingNames.Contains(known))
            )
            {
                context.Warn(
                    $"{file} line {line}: PostgreSQL rejects {name ?? "this line"} ({error}). The next start may fail: "
                        + "correct it (ALTER SYSTEM RESET, for postgresql.auto.conf) and reload"
                );
            }
        }
    }

    private async Task<Dictionary<string, string>> SettingsAsync()
    {
        var rows = await session.QueryAsync(PostgresQueries.Settings);
        return rows.ToDictionary(
            row => (string)row[0]!,
            row => ParameterValue.ForPeople((string?)row[1] ?? "", (string?)row[2])
        );
    }
}
