using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Runtime.Effects;

/// <summary>The time at which a fast shutdown is escalated to an immediate shutdown.</summary>
/// <param name="startedAt">When the shutdown began.</param>
/// <param name="timeout">A fixed limit; if null, the deadline moves for as long as the shutdown makes progress.</param>
/// <param name="stallTimeout">How long the shutdown may make no progress if there is no fixed limit.</param>
internal sealed class ShutdownDeadline(Instant startedAt, TimeSpan? timeout, TimeSpan stallTimeout)
{
    private ShutdownWait? _waitsFor;

    public Instant At { get; private set; } = startedAt + (timeout ?? stallTimeout);

    /// <summary>Describes the limit, for the message after the deadline has passed.</summary>
    public string Description =>
        timeout is { } limit
            ? $"did not stop within primary_stop_timeout ({limit.TotalSeconds:0} s)"
            : $"made no progress for {stallTimeout.TotalSeconds:0} s during its shutdown";

    /// <summary>Records what the shutdown is waiting for. Any change counts as progress.</summary>
    public void Update(ShutdownWait waitsFor, Instant now)
    {
        if (timeout is null && _waitsFor is not null && waitsFor != _waitsFor)
        {
            At = now + stallTimeout;
        }

        _waitsFor = waitsFor;
    }
}
