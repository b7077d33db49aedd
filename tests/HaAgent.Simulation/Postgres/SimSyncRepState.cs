using HaAgent.Model.Values;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Postgres;

/// <summary>
/// The value of <c>synchronous_standby_names</c> in the processes of one server. Each process applies a reload at a
/// different time.
/// </summary>
internal sealed class SimSyncRepState(SimServerInstance instance)
{
    private readonly SimRandom _random = instance.Server.World.CreateRandom(
        $"names {instance.Server.Name} {instance.Pid}"
    );

    /// <summary>The postmaster's value. New processes inherit it, and queries return it.</summary>
    public string Names { get; private set; } = instance.Server.Directory.SynchronousStandbyNames;

    /// <summary>The parsed form of <see cref="Names"/>.</summary>
    public SimSyncRepConfig Standbys { get; private set; } =
        SimSyncRepConfig.Parse(instance.Server.Directory.SynchronousStandbyNames);

    /// <summary>True if commits wait for standbys. In PostgreSQL, the checkpointer sets this flag.</summary>
    public bool IsEnabled { get; private set; } = instance.Server.Directory.SynchronousStandbyNames.Length > 0;

    /// <summary>
    /// False while the checkpointer is busy with a checkpoint and so cannot reload the configuration.
    /// </summary>
    public bool IsCheckpointerIdle { get; private set; } = true;

    /// <summary>
    /// Returns the number of standbys that have confirmed an LSN, or null if the commit must still wait.
    /// </summary>
    public int? CountConfirmations(Lsn lsn)
    {
        if (!IsEnabled)
        {
            return 0;
        }

        foreach (var stream in instance.Senders.Streams)
        {
            if (
                !stream.IsSenderFrozen
                && stream.SyncConfig.CountConfirmations(instance.Senders.Streams, stream, lsn) is { } count
            )
            {
                return count;
            }
        }

        return null;
    }

    /// <summary>Reloads the configuration in the postmaster, which then signals its child processes.</summary>
    public void Reload()
    {
        Names = instance.Server.Directory.SynchronousStandbyNames;
        Standbys = SimSyncRepConfig.Parse(Names);
        instance.Server.World.Log.Write($"pg {instance.Server.Name}", $"reads synchronous_standby_names = '{Names}'");
        SignalCheckpointer();
        foreach (var stream in instance.Senders.Streams)
        {
            var delay = _random.Milliseconds(0, 50);
            stream.Reload(Standbys, delay);
            instance.Schedule(delay, instance.Transactions.ReleaseConfirmedCommits);
        }
    }

    /// <summary>
    /// Signals the checkpointer. If it is writing a checkpoint, it applies the reload only afterwards.
    /// </summary>
    private void SignalCheckpointer()
    {
        if (IsCheckpointerIdle)
        {
            IsCheckpointerIdle = !_random.NextBool(0.2);
            instance.Schedule(IsCheckpointerIdle ? _random.Milliseconds(0, 50) : _random.Seconds(0, 30), () =>
            {
                IsCheckpointerIdle = true;
                IsEnabled = Standbys.RequiredCount > 0;
                instance.Transactions.ReleaseConfirmedCommits();
            });
        }
    }
}
