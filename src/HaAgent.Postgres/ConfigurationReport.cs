using System.Collections.Immutable;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Sql;

namespace HaAgent.Postgres;

/// <summary>
/// The result of a configuration change, as the running server reports it: what changed, what needs a restart, and what was refused.
/// </summary>
internal sealed class ConfigurationReport(SqlSession session, ServerContext context)
{
    /// <summary>Parts of names whose values are not logged: commands and connection strings hold secrets, and parameters of extensions may.</summary>
    private static readonly string[] NotShown = ["_command", "_conninfo", "."];

    private Dictionary<string, string> _before = [];

    /// <summary>Remembers what applies before a reload.</summary>
    public async Task BeginAsync() => _before = await SettingsAsync().ConfigureAwait(false);

    /// <summary>Says what the reload has changed.</summary>
    public async Task ChangesAsync()
    {
        var now = await SettingsAsync().ConfigureAwait(false);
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

    /// <summary>Copies the files as they are, if the server would start with these access rules. A later start may need them.</summary>
    public async Task SaveTakenAsync()
    {
        // Read the file before asking the server: while it starts, another job may write rules that it refuses.
        var files = context.Copies.Remember(context.Configuration);
        if (await TakesHbaAsync().ConfigureAwait(false))
        {
            context.Copies.Save(files);
        }
    }

    /// <summary>Finds what needs a restart, and logs what the server refuses in any file.</summary>
    public async Task<ImmutableArray<PendingParameter>> PendingAsync(ServerParameters parameters)
    {
        // The order matters: the session knows about restarts only after it has read the files.
        var files = await session.QueryAsync(PostgresQueries.FileSettings).ConfigureAwait(false);
        var waiting = await session.QueryAsync(PostgresQueries.PendingRestart).ConfigureAwait(false);
        var pending = ImmutableArray.CreateBuilder<PendingParameter>();
        var byOthers = new List<string>();
        foreach (var row in waiting)
        {
            var name = (string)row[0]!; // never null, like vartype and setting
            if (name == "hot_standby" || RecoveryParameters.Contains(name))
            {
                continue;
            }

            var about = new ParameterRow(name, (string)row[3]!, (string?)row[2], null, null, [], "postmaster");
            var old = ParameterValue.ForPeople((string)row[1]!, about.Unit);
            var entry = files.LastOrDefault(file => name.Equals((string?)file[0], StringComparison.OrdinalIgnoreCase));
            var next = ControlledParameters.IsOnCommandLine(name)
                ? parameters.Values[name] // whatever a file says
                : (string?)entry?[1] ?? (string?)row[4] ?? "?";
            if (ParameterValue.ForPeople(next, about) is var text && text != old)
            {
                pending.Add(new(name, old, text));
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
                pending.Add(new(name, parameters.Values[name], wanted));
            }
        }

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

        Complain(files, [.. waiting.Select(row => ((string)row[0]!).ToLowerInvariant())]);
        return pending.ToImmutable();
    }

    /// <summary>Whether a parameter needs a restart because somebody changed it in another file, or with ALTER SYSTEM.</summary>
    /// <param name="isOurs">The value in force is from the agent's file.</param>
    /// <param name="willBeOurs">So is the next one.</param>
    private static bool IsByOthers(string name, bool isOurs, bool willBeOurs, ServerParameters parameters)
    {
        // A parameter that the configuration does not name any more gets another file's value, or none. Nobody else has changed it.
        var isGivenUp = isOurs && !parameters.Values.ContainsKey(name);
        return !willBeOurs && !isGivenUp && !ControlledParameters.IsOnCommandLine(name);
    }

    /// <summary>Whether the server accepts the rules in <c>pg_hba.conf</c>. If not, the reason is logged.</summary>
    private async Task<bool> TakesHbaAsync()
    {
        var lines = await session.QueryAsync(PostgresQueries.HbaLines).ConfigureAwait(false);
        var wrong = lines.FindAll(row => row[2] is true);
        foreach (var row in wrong)
        {
            context.Warn(
                $"pg_hba.conf line {row[0]}: {row[1]}. PostgreSQL takes no rule of the file and goes on with those before it: "
                    + "correct postgresql.pg_hba"
            );
        }

        if (lines.Count == 0)
        {
            context.Warn(
                "pg_hba.conf holds no rule. PostgreSQL does not take such a file and goes on with the rules before it: "
                    + "correct postgresql.pg_hba"
            );
        }

        return lines.Count > 0 && wrong.Count == 0;
    }

    private void Complain(List<object?[]> files, HashSet<string> waiting)
    {
        foreach (var row in files)
        {
            // Without a file, the entry is about a removed setting that needs a restart, for example after a promotion the end of recovery.
            if (
                row is [var name, _, string error, string file, var line, _]
                && !(name is string known && waiting.Contains(known))
            )
            {
                context.Warn(
                    $"{file} line {line}: PostgreSQL does not take {name ?? "this"} ({error}). A server with it there may not start: "
                        + "correct it (ALTER SYSTEM RESET, for postgresql.auto.conf) and reload"
                );
            }
        }
    }

    private async Task<Dictionary<string, string>> SettingsAsync()
    {
        var rows = await session.QueryAsync(PostgresQueries.Settings).ConfigureAwait(false);
        return rows.ToDictionary(
            row => (string)row[0]!,
            row => ParameterValue.ForPeople((string?)row[1] ?? "", (string?)row[2])
        );
    }
}
