using HaAgent.Model.Values;

namespace HaAgent.Dcs.Consul.Client;

/// <summary>The limits that all requests of one operation share.</summary>
/// <param name="Deadline">When to give up, on the monotonic clock.</param>
internal readonly record struct ConsulCall(Instant Deadline, CancellationToken Cancellation);
