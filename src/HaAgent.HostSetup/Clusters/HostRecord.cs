using System.Text.Json.Serialization;
using HaAgent.HostSetup.Local;

namespace HaAgent.HostSetup.Clusters;

/// <summary>A host of the cluster, as stored in etcd. The agents cannot read or change these records.</summary>
/// <param name="Authority">The fingerprint of the CA that has issued the host's certificates.</param>
internal sealed record HostRecord(
    int Format,
    string Id,
    string Name,
    string Address,
    bool HasData,
    string EtcdUser,
    string Authority
)
{
    public const int CurrentFormat = 1;

    public static HostRecord Of(HostState host, string authority) =>
        new(CurrentFormat, host.Id, host.Name, host.Address, host.HasData, host.EtcdUser, authority);
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    RespectRequiredConstructorParameters = true,
    RespectNullableAnnotations = true
)]
[JsonSerializable(typeof(HostRecord))]
internal sealed partial class HostRecordJson : JsonSerializerContext;
