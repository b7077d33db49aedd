namespace HaAgent.Simulation.Kernel;

/// <summary>A simulated process, which can be frozen, thawed and killed.</summary>
internal sealed class SimProcess(SimHost host, string name)
{
    /// <summary>The maximum delay until the scheduler runs a thawed process.</summary>
    private static readonly TimeSpan LongestWake = TimeSpan.FromMilliseconds(90);

    private readonly List<Action> _held = [];
    private readonly Chance _chance = host.World.Stream($"process {name} at {host.World.Time.Now.Ticks}");
    private bool _frozen;

    public SimHost Host { get; } = host;
    public string Name { get; } = name;
    public bool IsDead { get; private set; }

    /// <summary>True if the process was stopped with SIGSTOP or its host is frozen.</summary>
    public bool IsFrozen => _frozen || Host.IsFrozen;

    /// <summary>Raised once, when the process is killed.</summary>
    public event Action? Died;

    /// <summary>
    /// Runs an action in the process: immediately, after the thaw if it is frozen, or never if it is dead.
    /// </summary>
    public void Deliver(Action action)
    {
        if (IsDead)
        {
            return;
        }

        if (IsFrozen)
        {
            _held.Add(action);
        }
        else
        {
            action();
        }
    }

    /// <summary>Delivers an action to the process after a delay in simulation time.</summary>
    public Scheduled After(TimeSpan delay, Action action) => Host.World.Time.After(delay, () => Deliver(action));

    public void Freeze() => _frozen = true;

    public void Thaw()
    {
        _frozen = false;
        ReleaseHeld();
    }

    public void Kill()
    {
        if (IsDead)
        {
            return;
        }

        IsDead = true;
        _held.Clear();
        Died?.Invoke();
    }

    /// <summary>Runs the actions that arrived during a freeze, in random order.</summary>
    internal void ReleaseHeld()
    {
        if (IsFrozen || _held.Count == 0)
        {
            return;
        }

        var held = _held.ToArray();
        _held.Clear();
        _chance.Shuffle(held);
        var wake = _chance.Between(TimeSpan.Zero, LongestWake);
        foreach (var action in held)
        {
            Host.World.Time.After(wake, () => Deliver(action));
        }
    }

    public override string ToString() => $"{Name}@{Host}";
}
