using Grpc.Core;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Dcs.Etcd;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Records;

namespace HaAgent.Dcs.Tests;

public sealed class EtcdErrorsTests
{
    [Fact]
    public void ReportsLeaseLoss_OnlyForNotFoundFromServer()
    {
        foreach (var code in Enum.GetValues<StatusCode>())
        {
            foreach (var origin in Enum.GetValues<GrpcOrigin>())
            {
                var kind = EtcdErrors.Meaning(new(code, "etcdserver: requested lease not found", origin));
                Assert.Equal(
                    code == StatusCode.NotFound && origin == GrpcOrigin.Server,
                    kind == EtcdMeaning.LeaseNotFound
                );
                Assert.Equal(code == StatusCode.OK, kind == EtcdMeaning.Ok);
            }
        }
    }
}
