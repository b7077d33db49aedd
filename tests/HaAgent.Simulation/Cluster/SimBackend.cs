namespace HaAgent.Simulation.Cluster;

/// <summary>The DCS that the agents use. The simulated etcd members act as the servers of each kind.</summary>
internal enum SimBackend
{
    Etcd,
    Consul,
    Kubernetes,
    ZooKeeper,
}
