namespace HaAgent.Simulation.Kernel;

/// <summary>
/// The network between the hosts, with partitions, latency and packet loss. Hosts are identified by name.
/// </summary>
/// <remarks>A message is an action that runs at the receiver. The sending process is not notified of a loss.</remarks>
internal sealed class SimNetwork(VirtualTime time, Chance chance)
{
    private readonly HashSet<(string From, string To)> _cut = [];
    private readonly Dictionary<(string From, string To), LinkTrouble> _trouble = [];

    /// <summary>The number of messages that partitions and packet loss have dropped.</summary>
    public long Swallowed { get; private set; }

    /// <summary>Cuts the link in one direction.</summary>
    public void Cut(string from, string to) => _cut.Add((from, to));

    public void CutBoth(string a, string b)
    {
        Cut(a, b);
        Cut(b, a);
    }

    public void Heal(string from, string to) => _cut.Remove((from, to));

    public void Trouble(string from, string to, LinkTrouble trouble) => _trouble[(from, to)] = trouble;

    public void Calm(string from, string to) => _trouble.Remove((from, to));

    public void HealAll()
    {
        _cut.Clear();
        _trouble.Clear();
    }

    /// <summary>Returns true if the link is not cut in this direction.</summary>
    public bool Reaches(string from, string to) => from == to || !_cut.Contains((from, to));

    /// <summary>Returns true if the link is neither cut nor degraded in this direction.</summary>
    public bool IsCalm(string from, string to) => Reaches(from, to) && !_trouble.ContainsKey((from, to));

    public bool ReachBoth(string a, string b) => Reaches(a, b) && Reaches(b, a);

    /// <summary>Delivers a message after a random latency, unless it is lost or the link is cut by then.</summary>
    /// <param name="swallowed">Called if the message is dropped, so that a transport can retransmit it.</param>
    public void Send(string from, string to, Action arrive, Action? swallowed = null)
    {
        var latency = from == to ? chance.Milliseconds(0.01, 0.05) : chance.Milliseconds(0.1, 0.6);
        if (_trouble.TryGetValue((from, to), out var trouble))
        {
            if (chance.Happens(trouble.Loss))
            {
                Swallowed++;
                swallowed?.Invoke();
                return;
            }

            latency += chance.Between(TimeSpan.Zero, trouble.Delay);
        }

        time.After(latency, () =>
        {
            if (Reaches(from, to))
            {
                arrive();
            }
            else
            {
                Swallowed++;
                swallowed?.Invoke();
            }
        });
    }
}

/// <summary>The extra delay and the packet loss of a link.</summary>
/// <param name="Delay">The maximum extra delay per message. Messages can be reordered as a result.</param>
/// <param name="Loss">The probability that a message is lost, from 0 to 1.</param>
internal sealed record LinkTrouble(TimeSpan Delay, double Loss);
