using HaAgent.Dcs.Records;
using HaAgent.Model.Cluster;

namespace HaAgent.Dcs.Etcd.Client;

/// <summary>The outcome of a write to etcd.</summary>
/// <param name="Revision">The etcd revision in the response; 0 if there was no response.</param>
/// <param name="Key">The key after the write; null if it is absent or unknown.</param>
internal readonly record struct EtcdWriteResult(WriteOutcome Outcome, long Revision, StoredKey? Key)
{
    public static readonly EtcdWriteResult Unknown = new(WriteOutcome.Unknown, Revision: 0, Key: null);
    public static readonly EtcdWriteResult Denied = new(WriteOutcome.Denied, Revision: 0, Key: null);
}
