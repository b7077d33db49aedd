using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster;

/// <summary>A leader that has applied a pause, and so does not fence its primary when its lease ends.</summary>
/// <param name="CommitsWait">Whether every commit on that primary waits for all standbys in <c>/sync</c>.</param>
public sealed record PausedLeader(NodeName Name, bool CommitsWait);
