namespace HaAgent.Simulation.Kernel;

/// <summary>A simulated machine with a network name, a slightly drifting clock, and processes.</summary>
/// <param name="rate">The speed of this host's clock relative to simulation time, within 0.1% of 1.</param>
internal sealed class SimHost(SimWorld world, string name, double rate = 1)
{
    private readonly List<SimProcess> _processes = [];
    private readonly TimeSpan _initialUptime =
        TimeSpan.FromHours(1) + world.CreateRandom($"boot of {name}").Seconds(0, 100_000);

    public SimWorld World { get; } = world;
    public string Name { get; } = name;
    public double Rate { get; } = rate;

    /// <summary>True while the whole host is suspended, as by a hypervisor. Its clock keeps running.</summary>
    public bool IsFrozen { get; private set; }

    public bool IsPoweredOff { get; set; }

    /// <summary>The time of the last thaw, or null if the host was never thawed.</summary>
    public TimeSpan? ThawedAt { get; private set; }

    /// <summary>The error of the host's wall clock.</summary>
    public TimeSpan WallClockOffset { get; set; }

    /// <summary>If true, the certificate of the REST API has expired, and requests from other members fail.</summary>
    public bool HasExpiredCertificate { get; set; }

    /// <summary>If true, a firewall drops the requests of other members to the REST API.</summary>
    public bool IsRestPortBlocked { get; set; }

    /// <summary>True if requests from other members reach the agent, provided that the network delivers them.</summary>
    public bool AcceptsRestRequests => !HasExpiredCertificate && !IsRestPortBlocked;

    /// <summary>If true, the REST API refuses <c>POST /wal</c>, as with an allowlist that lacks the members.</summary>
    public bool RefusesWalTransfer { get; set; }

    /// <summary><c>CLOCK_BOOTTIME</c> in ticks of 100 ns. Values from different hosts are not comparable.</summary>
    public long Boottime => _initialUptime.Ticks + (long)(World.Time.Now.Ticks * Rate);

    public IReadOnlyList<SimProcess> Processes => _processes;

    /// <summary>Converts a duration on this host's clock to simulation time.</summary>
    public TimeSpan ToSimulationTime(TimeSpan hostDuration) => hostDuration / Rate;

    public SimProcess Start(string process)
    {
        var started = new SimProcess(this, process);
        _processes.RemoveAll(old => old.IsDead);
        _processes.Add(started);
        return started;
    }

    public void Freeze() => IsFrozen = true;

    public void Thaw()
    {
        if (!IsFrozen)
        {
            return;
        }

        IsFrozen = false;
        ThawedAt = World.Time.Now;
        foreach (var process in _processes.ToArray())
        {
            process.RunDeferred();
        }
    }

    public override string ToString() => Name;
}
