using Grpc.Core;
using HaAgent.Dcs.Etcd.Protocol;
using HaAgent.Dcs.Grpc;

namespace HaAgent.Dcs.Tests.Etcd;

public sealed class EtcdErrorsTests
{
    [Fact]
    public void ReportsLeaseLoss_OnlyForNotFoundFromServer()
    {
        foreach (var code in Enum.GetValues<StatusCode>())
        {
            foreach (var origin in Enum.GetValues<GrpcOrigin>())
            {
                var kind = EtcdErrors.Classify(new(code, "etcdserver: requested lease not found", origin));
                Assert.Equal(
                    code == StatusCode.NotFound && origin == GrpcOrigin.Server,
                    kind == EtcdStatusKind.LeaseNotFound
                );
                Assert.Equal(code == StatusCode.OK, kind == EtcdStatusKind.Ok);
            }
        }
    }
}
