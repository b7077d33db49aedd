namespace HaAgent.Simulation.Kernel;

/// <summary>A random stream that produces the same values on every machine and every .NET version.</summary>
/// <remarks>
/// The algorithm is SplitMix64 (Steele, Lea and Flood, 2014). Each component has its own stream, so that one
/// component's draws do not affect the others.
/// </remarks>
internal sealed class SimRandom(ulong seed)
{
    private const ulong GoldenGamma = 0x9E3779B97F4A7C15UL;
    private const ulong FnvOffsetBasis = 14695981039346656037UL;
    private const ulong FnvPrime = 1099511628211UL;

    private ulong _state = seed;

    /// <summary>
    /// Creates a stream that depends only on the seed and the name. Renaming a stream therefore changes what every seed
    /// simulates.
    /// </summary>
    public static SimRandom Create(ulong seed, string name)
    {
        var hash = FnvOffsetBasis;
        foreach (var character in name)
        {
            hash = (hash ^ character) * FnvPrime;
        }

        return new(Mix(seed + GoldenGamma) ^ hash);
    }

    public ulong Next()
    {
        _state += GoldenGamma;
        return Mix(_state);
    }

    /// <summary>Returns a value from 0 to <paramref name="exclusiveMax"/> - 1.</summary>
    public int NextInt(int exclusiveMax) => (int)(Next() % (ulong)exclusiveMax);

    /// <summary>Returns a value that is at least 0 and less than 1.</summary>
    public double NextDouble() => (Next() >> 11) * (1.0 / (1UL << 53));

    /// <summary>Returns true with the given probability.</summary>
    public bool NextBool(double probability) => NextDouble() < probability;

    public TimeSpan Between(TimeSpan from, TimeSpan to) => from + ((to - from) * NextDouble());

    public TimeSpan Milliseconds(double from, double to) =>
        Between(TimeSpan.FromMilliseconds(from), TimeSpan.FromMilliseconds(to));

    public TimeSpan Seconds(double from, double to) => Between(TimeSpan.FromSeconds(from), TimeSpan.FromSeconds(to));

    public T Pick<T>(IReadOnlyList<T> items) => items[NextInt(items.Count)];

    /// <summary>Picks an item with a probability that is proportional to its weight.</summary>
    /// <remarks>
    /// Each unit of weight draws a number that depends on the item's name, and the highest number wins (rendezvous
    /// hashing). An item that is added to the list therefore changes only those picks that it wins.
    /// </remarks>
    public T PickByName<T>(IEnumerable<T> items, Func<T, (string Name, int Weight)> describe)
    {
        var draw = Next();
        return items.MaxBy(item =>
        {
            var (name, weight) = describe(item);
            var random = Create(draw, name);
            return Enumerable.Range(0, weight).Select(_ => random.Next()).DefaultIfEmpty().Max();
        })!;
    }

    public void Shuffle<T>(IList<T> list)
    {
        for (var i = list.Count - 1; i > 0; i--)
        {
            var j = NextInt(i + 1);
            (list[i], list[j]) = (list[j], list[i]);
        }
    }

    /// <summary>
    /// Creates a <see cref="Random"/> for the code under test. .NET keeps the seeded algorithm stable.
    /// </summary>
    public Random ToRandom() => new((int)(Next() & int.MaxValue));

    private static ulong Mix(ulong z)
    {
        z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9UL;
        z = (z ^ (z >> 27)) * 0x94D049BB133111EBUL;
        return z ^ (z >> 31);
    }
}
