using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Yaml;
using HaAgent.Hosting.Rest.PeerClient;
using HaAgent.Platform.Network;
using HaAgent.Shared.Agents;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;
using Microsoft.Extensions.Logging;

namespace HaAgent.Hosting.Tests.Rest.PeerClient;

/// <summary>Checks which requests and credentials an agent sends to the server at a member's address.</summary>
public sealed class PeerVerificationTests : IDisposable
{
    private const string Credentials = "authentication: {username: admin, password: secret}";
    private const string Authorized = "POST /failsafe with password";
    private static readonly string[] Reads = ["GET /patroni", "GET /"];

    private readonly TempDirectory _directory = TempDirectory.Create("verify");
    private readonly CapturedLog _log = new();
    private readonly TestCertificates _files;

    public PeerVerificationTests() => _files = TestCertificates.Create(_directory.Path);

    public void Dispose()
    {
        _log.Dispose();
        _directory.Dispose();
    }

    [Theory]
    [InlineData("ctl: {cacert: CA, AUTH}")]
    [InlineData("restapi: {cafile: CA, AUTH}")]
    [InlineData("ctl: {cacert: CA, certfile: /nowhere, AUTH}")]
    [InlineData("ctl: {cacert: /nowhere, AUTH}")]
    public async Task SendsNothing_ToAnImpostor(string settings)
    {
        using var peers = PeerClientFactory.Create(ParseOptions(settings), _log);
        Assert.Empty(await CaptureRequestsAsync(peers, CreateSelfSigned()));
        Assert.Contains(_log.GetLines(LogLevel.Debug), line => line.Contains("Put the CA", StringComparison.Ordinal));
    }

    [Fact]
    public async Task SendsNothingToImpostor_AfterReloadAddsCa()
    {
        using var peers = PeerClientFactory.Create(ParseOptions("ctl: {AUTH}"));
        Assert.Contains(Authorized, await CaptureRequestsAsync(peers, CreateSelfSigned()));
        peers.ApplyOptions(ParseOptions("ctl: {cacert: CA, AUTH}"));
        Assert.Empty(await CaptureRequestsAsync(peers, CreateSelfSigned()));
    }

    [Fact]
    public async Task SendsThePassword_OnlyWithRequestsThatNeedIt()
    {
        using var peers = PeerClientFactory.Create(ParseOptions("ctl: {cacert: CA, AUTH}"));
        var member = X509Certificate2.CreateFromPemFile(_files.ServerCertificate, _files.ServerKey);
        var requests = await CaptureRequestsAsync(peers, member);
        Assert.Equal([.. Reads, Authorized], requests);
    }

    /// <summary>Patroni does not check host names, and many clusters share one self-signed certificate.</summary>
    [Fact]
    public async Task AcceptsAnyHostName_WhenTheCaFileHoldsTheCertificate()
    {
        var shared = CreateSelfSigned();
        await File.WriteAllTextAsync(
            _files.CaCertificate,
            shared.ExportCertificatePem(),
            TestContext.Current.CancellationToken
        );
        using var peers = PeerClientFactory.Create(ParseOptions("ctl: {cacert: CA, AUTH}"));
        Assert.Contains(Authorized, await CaptureRequestsAsync(peers, shared));
    }

    [Fact]
    public async Task VerifiesNothing_WhenInsecureIsSet()
    {
        using var peers = PeerClientFactory.Create(ParseOptions("ctl: {cacert: CA, insecure: true, AUTH}"));
        Assert.Contains(Authorized, await CaptureRequestsAsync(peers, CreateSelfSigned()));
        Assert.Contains(Authorized, await CaptureRequestsAsync(peers, certificate: null));
    }

    [Theory]
    [InlineData("ctl: {AUTH}", "0123")]
    [InlineData("ctl: {AUTH}", "")]
    [InlineData("ctl: {cacert: CA, insecure: true, AUTH}", "0123")]
    public async Task WithholdsPassword_FromAnotherKeyThanThePublishedOne(string settings, string published)
    {
        using var peers = PeerClientFactory.Create(ParseOptions(settings), pinnedKey: published);
        var requests = await CaptureRequestsAsync(peers, CreateSelfSigned());
        Assert.Equal([.. Reads, "POST /failsafe"], requests);
    }

    [Fact]
    public async Task SendsPassword_ToThePublishedKey()
    {
        var certificate = CreateSelfSigned();
        using var peers = PeerClientFactory.Create(
            ParseOptions("ctl: {AUTH}"),
            pinnedKey: KeyFingerprint.Of(certificate)
        );
        Assert.Contains(Authorized, await CaptureRequestsAsync(peers, certificate));
    }

    [Fact]
    public async Task IgnoresThePublishedKey_WhenACaVouchesForTheMember()
    {
        using var peers = PeerClientFactory.Create(ParseOptions("ctl: {cacert: CA, AUTH}"), pinnedKey: "0123");
        var member = X509Certificate2.CreateFromPemFile(_files.ServerCertificate, _files.ServerKey);
        Assert.Contains(Authorized, await CaptureRequestsAsync(peers, member));
    }

    [Theory]
    [InlineData("restapi: {listen: 'a:1', certfile: /a.crt, AUTH}")]
    [InlineData("ctl: {cacert: CA, AUTH}")]
    public async Task WithholdsPassword_WhenMemberOfTlsClusterHasHttpUrl(string settings)
    {
        using var peers = PeerClientFactory.Create(ParseOptions(settings), _log);
        var requests = await CaptureRequestsAsync(peers, certificate: null);
        Assert.Equal([.. Reads, "POST /failsafe"], requests);
        Assert.Contains("does not use TLS", Assert.Single(_log.GetLines(LogLevel.Error)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task SendsPasswordOverHttp_WhenLocalApiAlsoUsesHttp()
    {
        using var peers = PeerClientFactory.Create(ParseOptions("{restapi: {listen: 'a:1', AUTH}, ctl: {cacert: CA}}"));
        Assert.Contains(Authorized, await CaptureRequestsAsync(peers, certificate: null));
    }

    private static X509Certificate2 CreateSelfSigned()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        return new CertificateRequest("CN=elsewhere", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            DateTimeOffset.UtcNow.AddDays(-1),
            DateTimeOffset.UtcNow.AddDays(1)
        );
    }

    /// <summary>
    /// Sends each kind of request to a server that redirects to itself, and returns the requests that arrived.
    /// </summary>
    /// <param name="certificate">The server certificate, which this method disposes; null selects plain HTTP.</param>
    private static async Task<string[]> CaptureRequestsAsync(HttpPeerClient peers, X509Certificate2? certificate)
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        var timeout = TimeSpan.FromSeconds(30);
        using var owned = certificate;
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        using var done = new CancellationTokenSource();
        listener.Start();
        var requests = new ConcurrentQueue<string>();
        var serving = ServeAsync(listener, certificate, requests, done.Token);
        var url = $"{(certificate is null ? "http" : "https")}://{listener.LocalEndpoint}/patroni";

        await peers.PollAsync([new(new("b"), url)], timeout, cancellationToken);
        await peers.IdentifyAsync(new(url), timeout, cancellationToken);
        await peers.RequestFailsafeAsync([new(new("b"), url)], "{}", timeout, cancellationToken);

        await done.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => serving);
        return [.. requests];
    }

    private static async Task ServeAsync(
        TcpListener listener,
        X509Certificate2? certificate,
        ConcurrentQueue<string> requests,
        CancellationToken cancellationToken
    )
    {
        while (true)
        {
            using var client = await listener.AcceptTcpClientAsync(cancellationToken);
            await using Stream stream = certificate is null ? client.GetStream() : new SslStream(client.GetStream());
            try
            {
                if (stream is SslStream tls)
                {
                    await tls.AuthenticateAsServerAsync(new() { ServerCertificate = certificate }, cancellationToken);
                }

                await HandleRequestAsync(stream, requests, cancellationToken);
            }
            catch (Exception e) when (e is IOException or AuthenticationException)
            {
                // The client rejected the certificate.
            }
        }
    }

    private static async Task HandleRequestAsync(
        Stream stream,
        ConcurrentQueue<string> requests,
        CancellationToken cancellationToken
    )
    {
        using var reader = new StreamReader(stream, leaveOpen: true);
        if ((await reader.ReadLineAsync(cancellationToken))?.Split(' ') is not [var method, var path, _])
        {
            return;
        }

        var hasPassword = false;
        while (await reader.ReadLineAsync(cancellationToken) is { Length: > 0 } header)
        {
            hasPassword |= header.StartsWith("Authorization:", StringComparison.OrdinalIgnoreCase);
        }

        requests.Enqueue($"{method} {path}{(hasPassword ? " with password" : "")}");
        var redirect = "HTTP/1.1 307 x\r\nLocation: /elsewhere\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"u8;
        await stream.WriteAsync(redirect.ToArray(), cancellationToken);
    }

    private CtlOptions ParseOptions(string settings)
    {
        var yaml = settings
            .Replace("AUTH", Credentials, StringComparison.Ordinal)
            .Replace("CA", _files.CaCertificate, StringComparison.Ordinal);
        return CtlOptions.Read(Yaml11.Parse(yaml, "test")!.AsObject());
    }
}
