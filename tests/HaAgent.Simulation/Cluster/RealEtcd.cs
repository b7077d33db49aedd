using HaAgent.Dcs.Grpc;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Cluster;

/// <summary>An etcd outside the simulation. The checkers and the operator's actions do not work with it.</summary>
internal sealed record RealEtcd(string Hosts, string Scope, Func<SimProcess, Uri, IGrpcChannel> Connect);
