using HaAgent.Model.Values;

namespace HaAgent.Core.Node;

/// <summary>The state of the floating IP addresses on this host.</summary>
/// <param name="IsHeld">Whether this host has all of the addresses.</param>
/// <param name="GoneBy">When the kernel will have removed them unless the HA loop publishes another claim.</param>
public sealed record FloatingIpReading(bool IsHeld, Instant GoneBy);
