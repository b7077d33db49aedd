using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster;

/// <summary>A leader whose primary was shut down cleanly at <see cref="ClusterStatus.Optime"/> on a timeline.</summary>
public sealed record CleanStop(NodeName Leader, Timeline Timeline);
