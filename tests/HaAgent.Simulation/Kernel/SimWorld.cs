namespace HaAgent.Simulation.Kernel;

/// <summary>The shared state of one simulation run: virtual time, random streams, network and log.</summary>
internal sealed class SimWorld
{
    /// <param name="time">The time that several worlds share; null for a world with its own.</param>
    public SimWorld(ulong seed, VirtualTime? time = null)
    {
        Time = time ?? new();
        Seed = seed;
        Network = new(Time, CreateRandom("network"));
        Log = new(this);
    }

    public ulong Seed { get; }
    public VirtualTime Time { get; }
    public SimNetwork Network { get; }
    public SimLog Log { get; }

    /// <summary>The coverage counters, by name.</summary>
    public SortedDictionary<string, int> Coverage { get; } = new(StringComparer.Ordinal);

    /// <summary>The thread that executes this run. No other thread may schedule work.</summary>
    public int ThreadId { get; } = Environment.CurrentManagedThreadId;

    /// <summary>Creates an independent random stream from the run's seed and the name.</summary>
    public SimRandom CreateRandom(string name) => SimRandom.Create(Seed, name);

    public void Count(string counter) => Coverage[counter] = Coverage.GetValueOrDefault(counter) + 1;
}
