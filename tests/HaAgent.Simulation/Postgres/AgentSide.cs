using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Postgres;

/// <summary>
/// The state that the parts of <see cref="SimPostgres"/> share: the agent's process and clock, the monitored
/// postmaster, and the primitives for waiting in virtual time.
/// </summary>
/// <remarks>
/// Each task is completed by a simulation event that is delivered to the agent's process outside its event loop. A
/// frozen agent therefore continues after the thaw, and a dead agent never continues.
/// <para>
/// Every await in this folder must use <c>ConfigureAwait(false)</c>, so that the continuation runs inline, as it would
/// on a thread pool thread. No task may have two awaiters, because .NET would queue one of them to the real thread
/// pool.
/// </para>
/// </remarks>
internal sealed class AgentSide
{
    private static readonly TimeSpan Longest = TimeSpan.FromDays(1);

    private readonly List<TaskCompletionSource> _waiting = [];
    private ServerRun? _held;
    private SimTool? _single;
    private bool _newsDue;

    public AgentSide(SimServer server, SimProcess process, TimeProvider clock)
    {
        Server = server;
        Agent = process;
        Clock = clock;
        Process = new ServerProcess.None(Now);
        Chance = process.Host.World.Stream($"port {server.Name} {process.Host.World.Time.Now.Ticks}");
        server.Changed += OnServerChanged;
        process.Died += () => server.Changed -= OnServerChanged;
    }

    public SimServer Server { get; }
    public SimProcess Agent { get; }
    public TimeProvider Clock { get; }
    public Chance Chance { get; }

    /// <summary>The state of the postmaster as this agent knows it.</summary>
    public ServerProcess Process { get; private set; }

    /// <summary>The server instance that the agent knows to be running, or null.</summary>
    public ServerRun? Held => _held;

    public int Kills { get; private set; }

    /// <summary>Raised when <see cref="Process"/> changes.</summary>
    public event Action? ProcessChanged;

    public Instant Now => Instant.Now(Clock);

    /// <summary>
    /// Runs the real deadline check that precedes an action, and reports a violation if that check misses an expired
    /// deadline.
    /// </summary>
    public bool HasPassed(Instant notAfter)
    {
        var hasPassed = LastMoment.HasPassed(Clock, notAfter);
        if (!hasPassed && Now > notAfter)
        {
            Server.History.NoteTooLate(Server);
        }

        return hasPassed;
    }

    public SimDirectory Directory => Server.Directory;

    /// <summary>Simulates a switch from the event loop to a thread pool thread.</summary>
    public Task Hop() => Pause(TimeSpan.FromTicks(100));

    /// <summary>Waits without support for cancellation.</summary>
    /// <param name="own">The duration on the host's clock.</param>
    public Task Pause(TimeSpan own)
    {
        var over = new TaskCompletionSource();
        Agent.After(Agent.Host.ToRun(own), () => Complete(over));
        return over.Task;
    }

    public Task Milliseconds(double from, double to) => Pause(Chance.Milliseconds(from, to));

    /// <summary>
    /// Completes immediately if the agent is running, after the thaw if it is frozen, and never if it is dead.
    /// </summary>
    public Task Here()
    {
        if (!Agent.IsFrozen && !Agent.IsDead)
        {
            return Task.CompletedTask;
        }

        var thawed = new TaskCompletionSource();
        Agent.Deliver(() => Complete(thawed));
        return thawed.Task;
    }

    /// <summary>Blocks while the disk hangs.</summary>
    public Task Disk()
    {
        if (!Server.Faults.DiskHangs)
        {
            return Task.CompletedTask;
        }

        var answered = new TaskCompletionSource();
        Server.WhenDiskAnswers(() => Agent.After(TimeSpan.Zero, () => Complete(answered)));
        return answered.Task;
    }

    /// <summary>
    /// Evaluates a condition after each change of the server, until it has a result or the deadline passes.
    /// </summary>
    /// <param name="look">Returns the result, or null to keep waiting.</param>
    /// <returns>The result, or false if the deadline passed.</returns>
    public async Task<bool> UntilAsync(Func<bool?> look, Instant notAfter, CancellationToken stop)
    {
        while (true)
        {
            if (look() is { } decided)
            {
                return decided;
            }

            var left = notAfter == Instant.Never ? Longest : notAfter - Now;
            if (left <= TimeSpan.Zero)
            {
                return false;
            }

            await News(left < Longest ? left : Longest, stop).ConfigureAwait(false);
        }
    }

    public async Task PauseAsync(TimeSpan own, CancellationToken stop) =>
        await UntilAsync(() => null, Now + own, stop).ConfigureAwait(false);

    /// <summary>
    /// Starts to monitor a running postmaster or single-user server, unless one is already monitored.
    /// </summary>
    public void Adopt()
    {
        if (_held is null && _single is null)
        {
            if (Server.Run is { Postmaster.IsDead: false } run)
            {
                Hold(run);
            }
            else if (Server.Run is { IsAlive: true } left)
            {
                // These backends belong to a postmaster that died while no agent was running.
                Server.KillEverything();
                EndOrphans(left);
            }
            else if (Server.Tool is { Process: { IsDead: false, Name: Rewinding.SingleUser } } single)
            {
                _single = single;
                Process = new ServerProcess.SingleUser(1);
                single.Process.Died += () => Agent.After(TimeSpan.FromTicks(500), () => LetGo(single));
                ProcessChanged?.Invoke();
            }
        }
    }

    public void CountKill() => Kills++;

    private void Hold(ServerRun run)
    {
        _held = run;
        Process = new ServerProcess.Running(run.Pid, Now);
        run.Postmaster.Died += () => Agent.After(TimeSpan.FromTicks(500), () => EndOrphans(run));
        ProcessChanged?.Invoke();
    }

    /// <summary>
    /// Kills the backends of a dead postmaster. The server counts as stopped only when all have exited.
    /// </summary>
    private void EndOrphans(ServerRun run)
    {
        if (run.IsAlive)
        {
            if (!Server.Faults.DiskHangs)
            {
                run.Backends.Kill();
            }

            Agent.After(TimeSpan.FromMilliseconds(5), () => EndOrphans(run));
            return;
        }

        LetGo(run);
    }

    private void LetGo(ServerRun run)
    {
        if (_held == run)
        {
            _held = null;
            Process = new ServerProcess.None(Now);
            ProcessChanged?.Invoke();
            Wake();
        }
    }

    private void LetGo(SimTool single)
    {
        if (_single == single)
        {
            _single = null;
            Process = new ServerProcess.None(Now);
            ProcessChanged?.Invoke();
            Wake();
        }
    }

    private async Task News(TimeSpan atMost, CancellationToken stop)
    {
        stop.ThrowIfCancellationRequested();
        var news = new TaskCompletionSource();
        _waiting.Add(news);
        var limit = Agent.After(Agent.Host.ToRun(atMost) + TimeSpan.FromTicks(1), () => Complete(news));
        using var called = stop.CanBeCanceled
            ? stop.Register(() => Agent.After(TimeSpan.Zero, () => Complete(news)))
            : default;
        await news.Task.ConfigureAwait(false);
        limit.Cancel();
        _waiting.Remove(news);
        stop.ThrowIfCancellationRequested();
    }

    private void OnServerChanged()
    {
        if (!_newsDue)
        {
            _newsDue = true;
            Agent.After(TimeSpan.FromTicks(1000), () =>
            {
                _newsDue = false;
                Wake();
            });
        }
    }

    public void Wake()
    {
        foreach (var waiting in _waiting.ToArray())
        {
            Complete(waiting);
        }
    }

    /// <summary>
    /// Completes a task without a synchronization context. With one, .NET would queue the continuation to the real
    /// thread pool.
    /// </summary>
    private static void Complete(TaskCompletionSource source)
    {
        var pump = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            source.TrySetResult();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(pump);
        }
    }
}
