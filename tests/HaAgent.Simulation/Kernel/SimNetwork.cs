namespace HaAgent.Simulation.Kernel;

/// <summary>
/// The network between the hosts, with partitions, latency and packet loss. Hosts are identified by name.
/// </summary>
/// <remarks>A message is an action that runs at the receiver. The sending process is not notified of a loss.</remarks>
internal sealed class SimNetwork(VirtualTime time, SimRandom random)
{
    private readonly HashSet<(string From, string To)> _cut = [];
    private readonly HashSet<string> _replicationStalled = [];
    private readonly Dictionary<(string From, string To), LinkDegradation> _degradations = [];

    /// <summary>The number of messages that partitions and packet loss have dropped.</summary>
    public long DroppedCount { get; private set; }

    /// <summary>Cuts the link in one direction.</summary>
    public void Cut(string from, string to) => _cut.Add((from, to));

    public void CutBoth(string a, string b)
    {
        Cut(a, b);
        Cut(b, a);
    }

    public void Heal(string from, string to) => _cut.Remove((from, to));

    /// <summary>
    /// Keeps the open replication connections of a host silent, even if its links work. After an outage, TCP's backoff
    /// delays a connection with unacknowledged data for about as long again, while new connections work at once.
    /// </summary>
    public void StallReplication(string host) => _replicationStalled.Add(host);

    public void ResumeReplication(string host) => _replicationStalled.Remove(host);

    public void Degrade(string from, string to, LinkDegradation degradation) => _degradations[(from, to)] = degradation;

    public void RemoveDegradation(string from, string to) => _degradations.Remove((from, to));

    public void HealAll()
    {
        _cut.Clear();
        _replicationStalled.Clear();
        _degradations.Clear();
    }

    /// <summary>Returns true if the link is not cut in this direction.</summary>
    public bool CanReach(string from, string to) => from == to || !_cut.Contains((from, to));

    /// <summary>Returns true if an open replication connection delivers data in this direction.</summary>
    public bool CanReplicate(string from, string to) =>
        CanReach(from, to) && !_replicationStalled.Contains(from) && !_replicationStalled.Contains(to);

    /// <summary>Returns true if the link is neither cut nor degraded in this direction.</summary>
    public bool IsLinkHealthy(string from, string to) => CanReach(from, to) && !_degradations.ContainsKey((from, to));

    public bool AreConnected(string a, string b) => CanReach(a, b) && CanReach(b, a);

    /// <summary>
    /// Delivers a message after a random latency, unless the message is lost or the link is cut before it arrives.
    /// </summary>
    /// <param name="onDropped">Called if the message is dropped, so that a transport can retransmit it.</param>
    public void Send(string from, string to, Action onArrival, Action? onDropped = null)
    {
        var latency = from == to ? random.Milliseconds(0.01, 0.05) : random.Milliseconds(0.1, 0.6);
        if (_degradations.TryGetValue((from, to), out var degradation))
        {
            if (random.NextBool(degradation.Loss))
            {
                DroppedCount++;
                onDropped?.Invoke();
                return;
            }

            latency += random.Between(TimeSpan.Zero, degradation.Delay);
        }

        time.After(latency, () =>
        {
            if (CanReach(from, to))
            {
                onArrival();
            }
            else
            {
                DroppedCount++;
                onDropped?.Invoke();
            }
        });
    }
}

/// <summary>The extra delay and the packet loss of a link.</summary>
/// <param name="Delay">The maximum extra delay per message. Messages can be reordered as a result.</param>
/// <param name="Loss">The probability that a message is lost, from 0 to 1.</param>
internal sealed record LinkDegradation(TimeSpan Delay, double Loss);
