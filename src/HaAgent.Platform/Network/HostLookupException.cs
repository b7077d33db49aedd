namespace HaAgent.Platform.Network;

/// <summary>No connection was opened, and DNS may be the cause. This proves nothing about the server.</summary>
public sealed class HostLookupException(string message) : IOException(message);
