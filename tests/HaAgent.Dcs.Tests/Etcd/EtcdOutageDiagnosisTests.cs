using Grpc.Core;
using HaAgent.Dcs.Etcd.Client;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Tests.Support;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Tests.Etcd;

public class EtcdOutageDiagnosisTests
{
    private static readonly GrpcStatus Refused = GrpcStatus.TransportError("Connection refused");
    private static readonly GrpcStatus TimedOut = GrpcStatus.TimedOut("no response");

    private readonly MessageCollector _log = new();
    private readonly EtcdOutageDiagnosis _reporter;
    private Instant _now;

    public EtcdOutageDiagnosisTests() => _reporter = new(() => _now, _log);

    [Fact]
    public void ReportsOnceRemindsRarelyAndReportsEnd()
    {
        for (var round = 0; round < 120; round++)
        {
            Fail(TimedOut, Refused, Refused);
        }

        _reporter.RecordSuccess();
        _reporter.RecordSuccess();

        Assert.Collection(
            _log.Messages,
            line =>
                Assert.StartsWith(
                    "etcd is unavailable: it has probably lost its quorum",
                    line,
                    StringComparison.Ordinal
                ),
            line => Assert.StartsWith("etcd is still unavailable after 302 s", line, StringComparison.Ordinal),
            line => Assert.Equal("etcd is available again after 360.0 s", line)
        );
    }

    [Fact]
    public void ReportsNothing_WhenAnotherEndpointWorks()
    {
        _reporter.RecordFailure("0", Refused, endpointCount: 3);
        _now += TimeSpan.FromSeconds(2);
        _reporter.RecordFailure("1", TimedOut, endpointCount: 3);
        _reporter.RecordSuccess();
        Assert.Empty(_log.Messages);
    }

    [Fact]
    public void NamesCause()
    {
        AssertCause("no endpoint is reachable", Refused, Refused);
        AssertCause("the TLS connection fails", Refused, Refused with { IsTlsFailure = true });
        AssertCause("requests time out", TimedOut, TimedOut);
        AssertCause("it responds but", TimedOut, new(StatusCode.Unavailable, "no leader", GrpcOrigin.Server));
        AssertCause("it rejects", Refused, new(StatusCode.PermissionDenied, "permission denied", GrpcOrigin.Server));
    }

    private void AssertCause(string cause, params GrpcStatus[] statuses)
    {
        Fail(statuses);
        Assert.StartsWith($"etcd is unavailable: {cause}", _log.Messages[^1], StringComparison.Ordinal);
        _reporter.RecordSuccess();
    }

    /// <summary>Fails one endpoint per second.</summary>
    private void Fail(params GrpcStatus[] statuses)
    {
        foreach (var (index, status) in statuses.Index())
        {
            _reporter.RecordFailure($"{index}", status, statuses.Length);
            _now += TimeSpan.FromSeconds(1);
        }
    }
}
