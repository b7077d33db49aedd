using HaAgent.Model.Values;

namespace HaAgent.Dcs.Transport;

/// <summary>The limits that all requests of one operation share.</summary>
/// <param name="Deadline">When to give up, on the monotonic clock.</param>
internal readonly record struct DcsCall(Instant Deadline, CancellationToken Cancellation);
