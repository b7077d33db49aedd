using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Contracts;

/// <summary>The connection through which <c>haagentctl</c> reads and writes the keys of one cluster.</summary>
public interface IOperatorDcs : IDcsRecords
{
    /// <summary>The product name for messages, such as <c>etcd</c> or <c>Consul</c>.</summary>
    string Name { get; }

    /// <summary>The configured servers for messages, such as <c>10.0.0.1:2379, 10.0.0.2:2379</c>.</summary>
    string Address { get; }

    /// <summary>The error message of the last failed call; empty if no call has failed.</summary>
    string LastFailure { get; }

    /// <summary>Determines the state of each server. Changes nothing, and returns within about six seconds.</summary>
    Task<DcsSurvey> SurveyAsync(CancellationToken cancellationToken);

    /// <summary>Reads all clusters in this cluster's namespace. Failures are returned, not thrown.</summary>
    Task<NamespaceListing> ListClustersAsync(Instant deadline, CancellationToken cancellationToken);

    /// <summary>Deletes all keys of the cluster, and none of a cluster whose name begins with the same text.</summary>
    Task<WriteOutcome> DeleteClusterAsync(Instant deadline, CancellationToken cancellationToken);
}
