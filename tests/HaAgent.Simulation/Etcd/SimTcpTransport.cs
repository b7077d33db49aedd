using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Etcd;

/// <summary>TCP over the simulated network. A lost message is retransmitted with exponential backoff.</summary>
internal sealed class SimTcpTransport(SimWorld world)
{
    private static readonly TimeSpan InitialBackoff = TimeSpan.FromSeconds(0.2);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(25.6);

    /// <summary>Sends a message, and retransmits it until it arrives.</summary>
    /// <param name="shouldRetransmit">
    /// Called before each retransmission. If it returns false, the message is dropped.
    /// </param>
    public void Send(SimHost from, SimHost to, Action onArrival, Func<bool> shouldRetransmit) =>
        Transmit(from, to, onArrival, shouldRetransmit, InitialBackoff);

    private void Transmit(SimHost from, SimHost to, Action onArrival, Func<bool> shouldRetransmit, TimeSpan backoff) =>
        world.Network.Send(from.Name, to.Name, onArrival, () =>
            ScheduleRetransmission(from, to, onArrival, shouldRetransmit, backoff)
        );

    private void ScheduleRetransmission(
        SimHost from,
        SimHost to,
        Action onArrival,
        Func<bool> shouldRetransmit,
        TimeSpan backoff
    ) => world.Time.After(backoff, () =>
        {
            if (!shouldRetransmit())
            {
                return;
            }

            var next = backoff * 2 < MaxBackoff ? backoff * 2 : MaxBackoff;
            if (from.IsFrozen)
            {
                ScheduleRetransmission(from, to, onArrival, shouldRetransmit, InitialBackoff);
            }
            else
            {
                Transmit(from, to, onArrival, shouldRetransmit, next);
            }
        });
}
