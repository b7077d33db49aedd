using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Postgres;

/// <summary>
/// The value of <c>synchronous_standby_names</c> in the processes of one server. Each process applies a reload at a
/// different time.
/// </summary>
internal sealed class CommitRule(ServerRun run)
{
    private readonly Chance _chance = run.Server.World.Stream($"names {run.Server.Name} {run.Pid}");

    /// <summary>The postmaster's value. New processes inherit it, and queries return it.</summary>
    public string Names { get; private set; } = run.Server.Directory.CommitNames;

    /// <summary>The parsed form of <see cref="Names"/>.</summary>
    public SyncStandbys Standbys { get; private set; } = SyncStandbys.Parse(run.Server.Directory.CommitNames);

    /// <summary>True if commits wait for standbys. In PostgreSQL, the checkpointer sets this flag.</summary>
    public bool IsOn { get; private set; } = run.Server.Directory.CommitNames.Length > 0;

    /// <summary>False while a checkpoint keeps the checkpointer from reloading the configuration.</summary>
    public bool CheckpointerWaits { get; private set; } = true;

    /// <summary>
    /// Returns the number of standbys that have confirmed an LSN, or null if the commit must still wait.
    /// </summary>
    public int? Confirmed(Core.Model.Lsn lsn)
    {
        if (!IsOn)
        {
            return 0;
        }

        foreach (var stream in run.Senders.Streams)
        {
            if (stream.Rule.Count(run.Senders.Streams, stream, lsn) is { } count)
            {
                return count;
            }
        }

        return null;
    }

    /// <summary>Reloads the configuration in the postmaster, which then signals its child processes.</summary>
    public void Reload()
    {
        Names = run.Server.Directory.CommitNames;
        Standbys = SyncStandbys.Parse(Names);
        run.Server.World.Journal.Write($"pg {run.Server.Name}", $"reads synchronous_standby_names = '{Names}'");
        TellCheckpointer();
        foreach (var stream in run.Senders.Streams)
        {
            var after = _chance.Milliseconds(0, 50);
            stream.Reload(Standbys, after);
            run.Later(after, run.Commits.CheckWaiting);
        }
    }

    /// <summary>A checkpointer that is writing a checkpoint applies the reload only afterwards.</summary>
    private void TellCheckpointer()
    {
        if (CheckpointerWaits)
        {
            CheckpointerWaits = !_chance.Happens(0.2);
            run.Later(CheckpointerWaits ? _chance.Milliseconds(0, 50) : _chance.Seconds(0, 30), () =>
            {
                CheckpointerWaits = true;
                IsOn = Standbys.Needed > 0;
                run.Commits.CheckWaiting();
            });
        }
    }
}
