using HaAgent.Postgres.Configuration.Parameters;
using HaAgent.Postgres.Configuration.Settings;

namespace HaAgent.Postgres.Configuration.Files;

/// <summary>The last working values of the parameters that a rollout changes, until the new ones have worked.</summary>
internal sealed class StartFallback(PostgresOptions options)
{
    private readonly SidecarFile _file = new(options, "fallback");

    /// <summary>The output of the failed start if the server runs with the saved values; otherwise null.</summary>
    public string? Cause { get; private set; }

    public void Save(IEnumerable<(string Name, string Value)> values) =>
        _file.Write(string.Concat(values.Select(entry => $"{entry.Name} = {PostgresConfFile.Quote(entry.Value)}\n")));

    /// <summary>Returns the values as options of postgres, which also override <c>ALTER SYSTEM</c>.</summary>
    public string[] ReadArguments() =>
        [.. ConfReader.Parse(_file.Location, _file.Read() ?? "").Select(entry => $"--{entry.Name}={entry.Value}")];

    /// <param name="cause">The new value of <see cref="Cause"/>.</param>
    public void RecordStart(string? cause, Action<string> warn)
    {
        Cause = cause;
        if (cause is not null)
        {
            warn($"PostgreSQL runs with its previous settings, because it did not start with the new ones: {cause}");
        }
        else if (_file.Exists)
        {
            _file.Remove();
        }
    }
}
