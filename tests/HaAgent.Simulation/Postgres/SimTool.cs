using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Postgres;

/// <summary>
/// A command that works on a data directory, such as initdb. It is a child process of an agent and can outlive it.
/// </summary>
/// <remarks>
/// The exit callback receives an error message, or null on success. It is not called if the process is killed.
/// </remarks>
internal sealed class SimTool
{
    private readonly SimServer _target;
    private readonly Action<string?> _ended;

    public SimTool(SimServer target, string name, Action<string?> ended)
    {
        _target = target;
        _ended = ended;
        if (target.Tool is { } other)
        {
            target.Write($"{name} starts concurrently with {other.Process.Name}");
            target.World.Count("two tools at once");
            other.Process.Kill();
        }

        Process = target.Host.Start(name);
        target.Tool = this;
    }

    public SimProcess Process { get; }

    public void End(string? complaint)
    {
        if (Process.IsDead)
        {
            return;
        }

        Process.Kill();
        if (_target.Tool == this)
        {
            _target.Tool = null;
        }

        _ended(complaint);
    }
}

/// <summary>
/// Simulates copying files from another server, and fails if that server stops or becomes unreachable.
/// </summary>
internal sealed class SourceWatch(SimServer target, SimServer source, SimTool tool)
{
    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(250);

    /// <summary>How long the connection survives a network partition or a frozen source.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    private readonly ServerRun? _run = source.Run;
    private readonly int _generation = source.Run?.Commits.Generation ?? -1;
    private readonly bool _wasInRecovery = source.Run?.IsInRecovery ?? false;
    private TimeSpan _silent;

    /// <summary>
    /// Calls back with null when the transfer time has elapsed, or earlier with an error. Time during which the
    /// transfer is stalled does not count.
    /// </summary>
    public void Work(TimeSpan left, Action<string?> done)
    {
        var step = left < LookEvery ? left : LookEvery;
        tool.Process.After(step, () =>
        {
            if (!IsSourceUnchanged(_run))
            {
                done("the source closed the connection");
            }
            else if (!target.World.Network.ReachBoth(target.Host.Name, source.Host.Name) || _run.Backends.IsFrozen)
            {
                _silent += step;
                if (_silent >= Patience)
                {
                    done("the connection to the source is lost");
                }
                else
                {
                    Work(left, done);
                }
            }
            else if (left > step)
            {
                _silent = TimeSpan.Zero;
                Work(left - step, done);
            }
            else
            {
                done(null);
            }
        });
    }

    private bool IsSourceUnchanged([System.Diagnostics.CodeAnalysis.NotNullWhen(true)] ServerRun? instance) =>
        instance is not null
        && source.Run == instance
        && instance.Commits.Generation == _generation
        && instance.IsInRecovery == _wasInRecovery;
}
