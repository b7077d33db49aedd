using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using HaAgent.Configuration.Options;
using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Rest;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;
using HaAgent.Tests.Given;
using Microsoft.Extensions.Logging;

namespace HaAgent.Tests.Rest;

/// <summary>Tests status requests between agents over TLS.</summary>
public sealed class Peer_answers_under_TLS : IDisposable
{
    private static readonly PeerAnswer AliveButUnheard = new PeerAnswer.Unreachable(PeerSilence.TlsFailed);

    private readonly TempFolder _folder = TempFolder.Create("peers");
    private readonly TestCertificates _files;

    public Peer_answers_under_TLS() => _files = TestCertificates.Create(Path.Combine(_folder.Path, "own"));

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Come_from_who_has_any_certificate_to_who_has_none()
    {
        await using var api = await StartAsync(ClientVerification.None, _files);
        Assert.IsType<PeerAnswer.Answered>(await AskAsync(api, new CtlOptions()));
    }

    [Fact]
    public async Task Need_a_certificate_where_one_is_required_and_a_reload_brings_it()
    {
        await using var api = await StartAsync(ClientVerification.Required, _files);
        using var peers = Peers.Patient();
        Assert.Equal(AliveButUnheard, await AskAsync(api, peers));
        peers.Use(Own());
        Assert.IsType<PeerAnswer.Answered>(await AskAsync(api, peers));

        // An unusable file leaves the previous certificate in place.
        peers.Use(Own() with { CertificateFile = "/nowhere" });
        Assert.IsType<PeerAnswer.Answered>(await AskAsync(api, peers));
    }

    [Fact]
    public async Task Are_not_taken_from_a_stranger_by_who_has_a_certificate()
    {
        await using var api = await StartAsync(
            ClientVerification.None,
            TestCertificates.Create(Path.Combine(_folder.Path, "foreign"))
        );
        Assert.Equal(AliveButUnheard, await AskAsync(api, Own()));
    }

    /// <summary>
    /// During an election the error would come too late, because a replica that lacks commits may be promoted.
    /// </summary>
    [Fact]
    public async Task Are_tried_while_nobody_needs_them_and_the_log_says_why_none_would_come()
    {
        await using var api = await StartAsync(ClientVerification.Required, _files);
        using var log = new WrittenLog();
        using var peers = Peers.Patient(
            Own() with
            {
                CaCertificateFile = TestCertificates.Create(Path.Combine(_folder.Path, "foreign")).Authority,
            },
            log
        );
        var cluster = ClusterState.Empty with
        {
            Members =
            [
                new Member { Name = new("b"), ApiUrl = Url(api) },
                new Member { Name = Nodes.Self, ApiUrl = $"https://127.0.0.1:{Ports.Lease()}/patroni" },
            ],
        };
        peers.LookAfter(cluster, Nodes.Self);
        await HasSaidAsync(LogLevel.Error, 1);
        var said = log.Of(LogLevel.Error)[0];
        Assert.StartsWith("Member b is alive, but its WAL position cannot be queried ", said, StringComparison.Ordinal);
        Assert.Matches(@"the certificate of serial number [0-9A-F]+ is not accepted: \w", said);

        // The same error is logged again only after a reload.
        peers.LookAfter(cluster, Nodes.Self);
        Assert.Equal(AliveButUnheard, await AskAsync(api, peers));
        Assert.Single(log.Of(LogLevel.Error));
        peers.Use(new CtlOptions());
        peers.LookAfter(cluster, Nodes.Self);
        await HasSaidAsync(LogLevel.Error, 2);
        Assert.Contains("the member may not accept ctl.certfile", log.Of(LogLevel.Error)[1], StringComparison.Ordinal);

        peers.Use(Own());
        Assert.IsType<PeerAnswer.Answered>(await AskAsync(api, peers));

        Task HasSaidAsync(LogLevel level, int count) =>
            Eventually.HoldsAsync(
                $"{count} lines of {level}",
                TimeSpan.FromSeconds(20),
                () => log.Of(level).Length == count,
                TestContext.Current.CancellationToken
            );
    }

    /// <summary>
    /// A certificate can name a URL for its issuer. Downloading from it would delay the response beyond the timeout.
    /// </summary>
    [Fact]
    public async Task Do_not_wait_for_anything_that_a_certificate_says_can_be_fetched()
    {
        using var elsewhere = new TcpListener(IPAddress.Loopback, 0);
        elsewhere.Start();
        var url = $"http://127.0.0.1:{((IPEndPoint)elsewhere.LocalEndpoint).Port}/issuer.crt";
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=db1", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(
            new X509AuthorityInformationAccessExtension(ocspUris: [url], caIssuersUris: [url])
        );
        using var issuer = new CertificateRequest("CN=unknown", key, HashAlgorithmName.SHA256)
        {
            CertificateExtensions = { new X509BasicConstraintsExtension(true, false, 0, true) },
        }.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        using var certificate = request.Create(issuer, issuer.NotBefore, issuer.NotAfter, [1, 2, 3]);
        var file = Path.Combine(_folder.Path, "fetch.crt");
        await File.WriteAllTextAsync(
            file,
            certificate.ExportCertificatePem() + "\n" + key.ExportPkcs8PrivateKeyPem(),
            TestContext.Current.CancellationToken
        );

        var tls = new RestTlsOptions(file, null, null, _files.Authority, null, ClientVerification.Optional);
        await using var api = await RunningApi.StartAsync(
            Nodes.Primary(RunningApi.Clock),
            RunningApi.Options with
            {
                Tls = tls,
            },
            clock: new PatientClock()
        );
        Assert.IsType<PeerAnswer.Answered>(await AskAsync(api, new CtlOptions()));
        // The client verifies the server and does not know the issuer.
        Assert.Equal(AliveButUnheard, await AskAsync(api, Own()));

        // This client trusts the server, so the rejection comes from the server's verification.
        var authority = Path.Combine(_folder.Path, "issuer.crt");
        await File.WriteAllTextAsync(authority, issuer.ExportCertificatePem(), TestContext.Current.CancellationToken);
        var trusting = new CtlOptions { CertificateFile = file, CaCertificateFile = authority };
        Assert.Equal(AliveButUnheard, await AskAsync(api, trusting));
        await api.Api.ApplyAsync(
            RunningApi.Options with
            {
                Tls = tls with { VerifyClient = ClientVerification.None },
            },
            TestContext.Current.CancellationToken
        );
        Assert.IsType<PeerAnswer.Answered>(await AskAsync(api, trusting));
        Assert.False(elsewhere.Pending(), "a certificate URL was contacted");
    }

    [Fact]
    public async Task Are_asked_of_a_member_of_the_same_name_before_joining_and_any_answer_counts()
    {
        await using var api = await StartAsync(ClientVerification.Required, _files);
        using var peers = Peers.Patient(Own());
        var (stop, patience) = (TestContext.Current.CancellationToken, TimeSpan.FromSeconds(10));
        Assert.Equal(
            ApiAnswer.ThisProcess,
            await peers.IdentifyAsync(new($"https://127.0.0.1:{api.Port}/patroni"), patience, stop)
        );
        Assert.Equal(
            ApiAnswer.Refused,
            await peers.IdentifyAsync(new($"https://127.0.0.1:{Ports.Lease()}/patroni"), patience, stop)
        );

        await using var stranger = await StartAsync(
            ClientVerification.None,
            TestCertificates.Create(Path.Combine(_folder.Path, "foreign"))
        );
        Assert.Equal(
            ApiAnswer.Unidentified,
            await peers.IdentifyAsync(new($"https://127.0.0.1:{stranger.Port}/patroni"), patience, stop)
        );

        // A server that rejects this client's certificate is still detected.
        using var unarmed = Peers.Patient();
        Assert.Equal(
            ApiAnswer.Unidentified,
            await unarmed.IdentifyAsync(new($"https://127.0.0.1:{api.Port}/patroni"), patience, stop)
        );
    }

    /// <summary>
    /// Simulates a proxy in front of a host that is down. An accepted connection does not prove that the member is
    /// alive.
    /// </summary>
    [Fact]
    public async Task Of_who_accepts_connections_and_ends_them_are_silence()
    {
        using var proxy = new TcpListener(IPAddress.Loopback, 0);
        proxy.Start();
        using var ended = new CancellationTokenSource();
        var accepting = Task.Run(
            async () =>
            {
                while (true)
                {
                    (await proxy.AcceptTcpClientAsync(ended.Token)).Dispose();
                }
            },
            TestContext.Current.CancellationToken
        );
        var url = $"https://127.0.0.1:{((IPEndPoint)proxy.LocalEndpoint).Port}/patroni";
        using var peers = Peers.Patient(Own());
        var (stop, patience) = (TestContext.Current.CancellationToken, TimeSpan.FromSeconds(10));
        Assert.Equal(ApiAnswer.None, await peers.IdentifyAsync(new(url), patience, stop));
        Assert.Equal(
            new PeerAnswer.Unreachable(PeerSilence.TimedOut),
            (await peers.AskAsync([new(new("b"), url)], patience, stop))[0].Answer
        );
        await ended.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => accepting);
    }

    private static async Task<PeerAnswer> AskAsync(RunningApi api, CtlOptions settings)
    {
        using var peers = Peers.Patient(settings);
        return await AskAsync(api, peers);
    }

    private static async Task<PeerAnswer> AskAsync(RunningApi api, PeersOverHttp peers)
    {
        return (
            await peers.AskAsync(
                [new(new("b"), Url(api))],
                TimeSpan.FromSeconds(10),
                TestContext.Current.CancellationToken
            )
        )[0].Answer;
    }

    private static string Url(RunningApi api) => $"https://127.0.0.1:{api.Port}/patroni";

    private static Task<RunningApi> StartAsync(ClientVerification verification, TestCertificates files) =>
        RunningApi.StartAsync(
            Nodes.Primary(RunningApi.Clock),
            RunningApi.Options with
            {
                Tls = new(files.ServerCertificate, files.ServerKey, null, files.Authority, null, verification),
            },
            clock: new PatientClock()
        );

    private CtlOptions Own() =>
        new()
        {
            CertificateFile = _files.ClientCertificate,
            KeyFile = _files.ClientKey,
            CaCertificateFile = _files.Authority,
        };
}
