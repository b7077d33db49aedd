using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Postgres;

/// <summary><c>synchronous_standby_names</c> in the processes of one server. Each of them learns of a reload in its own time.</summary>
internal sealed class CommitRule(ServerRun run)
{
    private readonly Chance _chance = run.Server.World.Stream($"names {run.Server.Name} {run.Pid}");

    /// <summary>As the postmaster has it: a new process gets it, and a query shows it.</summary>
    public string Names { get; private set; } = run.Server.Directory.CommitNames;

    /// <summary>What <see cref="Names"/> mean.</summary>
    public SyncStandbys Standbys { get; private set; } = SyncStandbys.Parse(run.Server.Directory.CommitNames);

    /// <summary>Commits wait at all. The checkpointer says so.</summary>
    public bool IsOn { get; private set; } = run.Server.Directory.CommitNames.Length > 0;

    /// <summary>No checkpoint keeps it from reading its files.</summary>
    public bool CheckpointerWaits { get; private set; } = true;

    /// <summary>How many standbys have confirmed a position, if that is enough; null: a commit waits.</summary>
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

    /// <summary>The postmaster reads its files again, and tells the others.</summary>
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

    /// <summary>Where a checkpoint is being written it hears of it after that.</summary>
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
