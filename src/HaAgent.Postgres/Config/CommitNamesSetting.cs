namespace HaAgent.Postgres.Config;

/// <summary>
/// <c>synchronous_standby_names</c> in the generated file. While the cluster has a synchronous mode, it is the agent's value. Else it is the operator's.
/// </summary>
/// <param name="isSynchronous">The cluster has a synchronous mode at this moment.</param>
internal sealed class CommitNamesSetting(PostgresOptions options, Func<bool> isSynchronous)
{
    public const string Parameter = "synchronous_standby_names";

    /// <summary>Null: this agent has not been told any since the mode was switched on.</summary>
    private string? _names;

    /// <summary>
    /// Held while the file is written. Otherwise a file with an older value could replace one with the present value, and release commits that
    /// no standby has.
    /// </summary>
    public Lock Gate { get; } = new();

    private string AutoConf => PostgresConfFile.AutoConf(options.DataDirectory);

    /// <summary>Each file that is written from now on gets this value.</summary>
    public void Tell(string names)
    {
        lock (Gate)
        {
            _names = names;
        }
    }

    /// <summary>Changes the value in the file that is there too, and nothing else in it. False: the file is not one of the agent's.</summary>
    public bool Put(string names, string path)
    {
        lock (Gate)
        {
            _names = names;
            if (Generated(path) is not { } content)
            {
                return false;
            }

            AtomicFile.WriteConfiguration(
                path,
                PostgresConfFile.With(content, Parameter, names),
                options.DataDirectory
            );
            return true;
        }
    }

    /// <summary>Puts the value among the parameters of a file that is about to be written. Call it with the gate held.</summary>
    /// <remarks>
    /// An agent that was restarted has not been told yet what its server needs. So the value that lies there stays. Otherwise commits would stop
    /// waiting for standbys that may lead after this node.
    /// </remarks>
    /// <param name="path">The file as this agent, the one before it, or Patroni has left it.</param>
    public void AddTo(SortedDictionary<string, string> parameters, string path)
    {
        if (!isSynchronous())
        {
            _names = null;
            return;
        }

        parameters.Remove(Parameter);
        if ((_names ?? Present(path)) is { } names)
        {
            parameters[Parameter] = names;
        }
    }

    /// <summary>The value that somebody has set by ALTER SYSTEM. It overrides that of the generated file. Null: none.</summary>
    public string? ByAlterSystem() => ConfReader.Read(AutoConf).InForce(Parameter)?.Value;

    /// <summary>Before a server becomes writable: what somebody set by ALTER SYSTEM must not decide which standbys have its first commits.</summary>
    public void ResetAlterSystem(string names, Action<string> warn)
    {
        if (
            ByAlterSystem() is { } other
            && other != names
            && PostgresConfFile.Without(File.ReadAllText(AutoConf), name =>
                name.Equals(Parameter, StringComparison.OrdinalIgnoreCase)
            )
                is { } cleaned
        )
        {
            warn(
                $"{Parameter} = '{other}' was set by ALTER SYSTEM. It is removed from postgresql.auto.conf, because this server becomes primary, and "
                    + $"synchronous_mode needs '{names}'"
            );
            AtomicFile.WriteConfiguration(AutoConf, cleaned, options.DataDirectory);
        }
    }

    private static string? Present(string path) =>
        Generated(path) is { } content ? ConfReader.Parse(path, content).InForce(Parameter)?.Value : null;

    /// <summary>The text of the file; null: it is not there, or not one of the agent's.</summary>
    private static string? Generated(string path) =>
        File.Exists(path) && File.ReadAllText(path) is var content && PostgresConfFile.IsGenerated(content)
            ? content
            : null;
}
