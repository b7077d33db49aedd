using System.Globalization;
using System.Security.Cryptography.X509Certificates;
using HaAgent.Configuration.Options;
using HaAgent.Model.Settings;
using HaAgent.Shared.Agents;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.Processes;
using Microsoft.Extensions.Logging;

namespace HaAgent.Hosting.Tests.Rest.Tls;

public sealed class RestTlsTests : IDisposable
{
    private const string ReadRequest = "GET /patroni HTTP/1.0\r\n\r\n";
    private const string ActionRequest = "POST /reload HTTP/1.0\r\n\r\n";

    private readonly TempDirectory _directory = TempDirectory.Create("tls");
    private readonly TestCertificates _files;

    public RestTlsTests() => _files = TestCertificates.Create(Path.Combine(_directory.Path, "own"));

    private static CancellationToken TestToken => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task RespondsAsWithPlainHttp()
    {
        await using var api = await TestApiServer.StartAsync(
            NodeStatusBuilder.Primary(TestApiServer.Clock),
            CreateOptions(ClientVerification.None) with
            {
                HttpExtraHeaders = [new("X-A", "plain")],
                HttpsExtraHeaders = [new("X-A", "tls")],
            }
        );
        var full = await TlsTestClient.SendOnceAsync(api, ReadRequest);
        Assert.Equal((200, "tls"), (full!.Code, full.Header("X-A")));
        Assert.Equal(
            "HTTP/1.1 200 OK",
            (await TlsTestClient.SendOnceAsync(api, "OPTIONS /primary HTTP/1.0\r\n\r\n"))!.StatusLine
        );

        await using var client = await TlsTestClient.ConnectAsync(api);
        const string Check = "OPTIONS /primary HTTP/1.1\r\nHost: a\r\n\r\n";
        await client.SendAsync(Check + Check[..9]); // One and a half requests.
        Assert.StartsWith("HTTP/1.1 200 OK", await client.ReadUntilAsync("\r\n\r\n"), StringComparison.Ordinal);
        await client.SendAsync(
            Check[9..] + "PATCH /config HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\nConnection: close\r\n\r\n{\"ttl\":"
        );
        Assert.StartsWith("HTTP/1.1 200 OK", await client.ReadUntilAsync("\r\n\r\n"), StringComparison.Ordinal);
        await client.SendAsync("31}");
        Assert.Equal(200, (await client.ReadToEndAsync()).Code);
        Assert.NotEmpty(api.Dcs.Writes);
    }

    /// <summary>
    /// OpenSSL reports an error to a client that reads until the connection closes, unless it gets close_notify.
    /// </summary>
    [Fact]
    public async Task SendsCloseNotify()
    {
        await using var api = await TestApiServer.StartAsync(
            NodeStatusBuilder.Primary(TestApiServer.Clock),
            CreateOptions(ClientVerification.None)
        );
        var client = await CommandRunner.RunAsync(
            InstalledPrograms.OpenSsl,
            ["s_client", "-quiet", "-connect", $"127.0.0.1:{api.Port}"],
            TimeSpan.FromSeconds(30),
            "OPTIONS /primary HTTP/1.0\r\n\r\n"
        );
        Assert.Equal(200, RawResponse.Parse(client.Out).Code);
        Assert.DoesNotContain("unexpected eof", client.Err, StringComparison.Ordinal);
    }

    /// <summary>An expected code of 0 means that the connection is rejected.</summary>
    [Theory]
    [InlineData(ClientVerification.None, "no certificate", 200, 202)]
    [InlineData(ClientVerification.None, "untrusted", 200, 202)]
    [InlineData(ClientVerification.Optional, "no certificate", 200, 403)]
    [InlineData(ClientVerification.Optional, "trusted", 200, 202)]
    [InlineData(ClientVerification.Optional, "untrusted", 0, 0)]
    [InlineData(ClientVerification.Required, "no certificate", 0, 0)]
    [InlineData(ClientVerification.Required, "trusted", 200, 202)]
    [InlineData(ClientVerification.Required, "untrusted", 0, 0)]
    public async Task VerifiesClientCertificatesAsConfigured(
        ClientVerification verification,
        string client,
        int readCode,
        int actionCode
    )
    {
        await using var api = await TestApiServer.StartAsync(
            NodeStatusBuilder.Primary(TestApiServer.Clock),
            CreateOptions(verification)
        );
        using var certificate = client switch
        {
            "trusted" => LoadClientCertificate(_files),
            "untrusted" => LoadClientCertificate(TestCertificates.Create(Path.Combine(_directory.Path, "foreign"))),
            _ => null,
        };
        Assert.Equal(readCode, (await TlsTestClient.SendOnceAsync(api, ReadRequest, certificate))?.Code ?? 0);
        var response = await TlsTestClient.SendOnceAsync(api, ActionRequest, certificate);
        Assert.Equal(actionCode, response?.Code ?? 0);
        if (actionCode == 403)
        {
            Assert.Equal("client certificate required", response!.Body);
        }
    }

    [Fact]
    public async Task ShowsSecrets_OnlyToAReaderWithAClientCertificate()
    {
        const string Request = "GET /config HTTP/1.0\r\n\r\n";
        var options = CreateOptions(ClientVerification.Optional);
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock), options);
        api.Dcs.SetConfig("""{"postgresql":{"before_stop":"notify hunter2"}}""");
        using var certificate = LoadClientCertificate(_files);
        Assert.Contains("<masked>", (await TlsTestClient.SendOnceAsync(api, Request))!.Body);
        Assert.Contains("hunter2", (await TlsTestClient.SendOnceAsync(api, Request, certificate))!.Body);
    }

    [Fact]
    public async Task ChecksAddressThenCertificateThenPassword()
    {
        var options = CreateOptions(ClientVerification.Optional) with { Authentication = new("admin", "secret") };
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock), options);
        Assert.Equal(403, (await TlsTestClient.SendOnceAsync(api, ActionRequest))!.Code);
        using var certificate = LoadClientCertificate(_files);
        Assert.Equal(401, (await TlsTestClient.SendOnceAsync(api, ActionRequest, certificate))!.Code);
        await api.Api.ApplyAsync(options with { Allowlist = ["10.0.0.0/8"] }, TestToken);
        Assert.Equal("Access is denied", (await TlsTestClient.SendOnceAsync(api, ActionRequest))!.Body);
    }

    [Fact]
    public async Task AppliesRenewedCertificateOnReload_UnlessItIsInvalid()
    {
        var options = CreateOptions(ClientVerification.None);
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock), options);
        var port = api.Port;
        var first = await GetServerSerialAsync(api);
        await using var existing = await TlsTestClient.ConnectAsync(api);

        InstallServerCertificate(TestCertificates.Create(Path.Combine(_directory.Path, "renewed")));
        await api.Api.ApplyAsync(options, TestToken);
        var second = await GetServerSerialAsync(api);
        Assert.NotEqual(first, second);

        // An older connection gets one more response and is then closed.
        await existing.SendAsync("OPTIONS /primary HTTP/1.1\r\n\r\n");
        Assert.Contains("Connection: close", (await existing.ReadToEndAsync()).Headers);

        await File.WriteAllTextAsync(_files.ServerKey, "no key", TestToken);
        await api.Api.ApplyAsync(options, TestToken);
        Assert.Equal(second, await GetServerSerialAsync(api));

        InstallServerCertificate(TestCertificates.Create(Path.Combine(_directory.Path, "expired"), areExpired: true));
        await api.Api.ApplyAsync(options, TestToken);
        Assert.Equal(second, await GetServerSerialAsync(api));
        Assert.Equal(port, api.Port);
    }

    /// <summary>
    /// An invalid TLS record causes an exception of a non-public type, and the attempt to send close_notify causes a
    /// second one. Neither exception may leak the connection.
    /// </summary>
    [Fact]
    public async Task ReleasesConnection_WhenClientSendsInvalidRecord()
    {
        await using var api = await TestApiServer.StartAsync(
            NodeStatusBuilder.Primary(TestApiServer.Clock),
            CreateOptions(ClientVerification.None)
        );
        for (var i = 0; i < 20; i++)
        {
            await using var client = await TlsTestClient.ConnectAsync(api);
            await client.SendInvalidRecordAsync();
        }

        Assert.Equal(200, (await TlsTestClient.SendOnceAsync(api, ReadRequest))!.Code);
        await Eventually.HoldsAsync(
            "no connection to be left",
            TimeSpan.FromSeconds(10),
            () => api.Api.ConnectionCount == 0,
            TestToken
        );
    }

    /// <summary>
    /// A reload replaces the password with client certificates, but the new TLS settings are unusable. The API must not
    /// end up unprotected.
    /// </summary>
    [Fact]
    public async Task KeepsPassword_WhenSwitchToClientCertificatesFails()
    {
        var withPassword = TestApiServer.Options with { Authentication = new("admin", "secret") };
        await using var api = await TestApiServer.StartAsync(
            NodeStatusBuilder.Primary(TestApiServer.Clock),
            withPassword
        );
        var key = await File.ReadAllTextAsync(_files.ServerKey, TestToken);
        await File.WriteAllTextAsync(_files.ServerKey, "no key", TestToken);
        await api.Api.ApplyAsync(CreateOptions(ClientVerification.Required), TestToken);
        Assert.Equal(401, (await api.SendAsync("POST", "/reload")).Code);

        // The API must also stay protected if a reload removes the server certificate while verify_client stays set.
        await File.WriteAllTextAsync(_files.ServerKey, key, TestToken);
        await api.Api.ApplyAsync(CreateOptions(ClientVerification.Required), TestToken);
        await api.Api.ApplyAsync(
            TestApiServer.Options with
            {
                Tls = CreateTlsOptions(ClientVerification.Required) with { CertificateFile = null },
            },
            TestToken
        );
        Assert.Null(await TlsTestClient.SendOnceAsync(api, ReadRequest));
        using var certificate = LoadClientCertificate(_files);
        Assert.Equal(202, (await TlsTestClient.SendOnceAsync(api, ActionRequest, certificate))!.Code);
    }

    [Fact]
    public async Task LogsRejectedCertificate_AfterWarningAboutPlainHttp()
    {
        using var log = new CapturedLog();
        await using var api = await TestApiServer.StartAsync(
            NodeStatusBuilder.Primary(TestApiServer.Clock),
            CreateOptions(ClientVerification.Required),
            log
        );
        using (var plain = await api.ConnectAsync())
        {
            await plain.SendAsync("GET / HTTP/1.0\r\n\r\n"u8.ToArray());
            await WaitForWarningsAsync(1);
        }

        var expired = TestCertificates.Create(Path.Combine(_directory.Path, "expired"), areExpired: true);
        await api.Api.ApplyAsync(
            CreateOptions(ClientVerification.Required) with
            {
                Tls = CreateTlsOptions(ClientVerification.Required) with { CaFile = expired.CaCertificate },
            },
            TestToken
        );
        using var certificate = LoadClientCertificate(expired);
        Assert.Null(await TlsTestClient.SendOnceAsync(api, ReadRequest, certificate));
        await WaitForWarningsAsync(2);
        Assert.Matches(
            $"TLS handshake with 127.0.0.1 failed: the certificate with serial number {certificate.SerialNumber} is not accepted: .*expired",
            log.GetLines(LogLevel.Warning)[1]
        );

        Task WaitForWarningsAsync(int count) =>
            Eventually.HoldsAsync(
                $"{count} warnings",
                TimeSpan.FromSeconds(20),
                () => log.GetLines(LogLevel.Warning).Length == count,
                TestToken
            );
    }

    [Fact]
    public async Task DeniesActionsOnOpenConnection_WhenCaWasReplaced()
    {
        var options = CreateOptions(ClientVerification.Optional);
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock), options);
        using var certificate = LoadClientCertificate(_files);
        await using var existing = await TlsTestClient.ConnectAsync(api, certificate);
        await existing.SendAsync("OPTIONS /primary HTTP/1.1\r\nHost: a\r\n\r\n");
        await existing.ReadUntilAsync("\r\n\r\n");
        File.Copy(
            TestCertificates.Create(Path.Combine(_directory.Path, "next")).CaCertificate,
            _files.CaCertificate,
            overwrite: true
        );
        await api.Api.ApplyAsync(options, TestToken);
        await existing.SendAsync("POST /reload HTTP/1.1\r\nHost: a\r\n\r\n");
        Assert.Equal(403, (await existing.ReadToEndAsync()).Code);
    }

    [Fact]
    public async Task SwitchesTlsOnAndOffOnReload_AndUpdatesApiUrl()
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        Assert.Equal("http://127.0.0.1:0/patroni", api.Api.ApiUrl);
        Assert.DoesNotContain(
            "certificate_expiry",
            (await api.SendAsync("GET", "/metrics")).Body,
            StringComparison.Ordinal
        );

        await api.Api.ApplyAsync(
            CreateOptions(ClientVerification.None) with
            {
                Tls = CreateTlsOptions(ClientVerification.None) with { KeyFile = "/nowhere" },
            },
            TestToken
        );
        Assert.Equal("http://127.0.0.1:0/patroni", api.Api.ApiUrl); // The TLS settings were rejected.
        Assert.Equal(200, (await api.SendAsync("GET", "/")).Code);

        await api.Api.ApplyAsync(CreateOptions(ClientVerification.None), TestToken);
        Assert.Equal("https://127.0.0.1:0/patroni", api.Api.ApiUrl);
        using var certificate = X509CertificateLoader.LoadCertificateFromFile(_files.ServerCertificate);
        var expiry = new DateTimeOffset(certificate.NotAfter)
            .ToUnixTimeSeconds()
            .ToString(CultureInfo.InvariantCulture);
        var metrics = await TlsTestClient.SendOnceAsync(api, "GET /metrics HTTP/1.0\r\n\r\n");
        Assert.Matches($"haagent_restapi_certificate_expiry\\{{.*\\}} {expiry}", metrics!.Body);

        await api.Api.ApplyAsync(TestApiServer.Options, TestToken);
        Assert.Equal(200, (await api.SendAsync("GET", "/")).Code);
    }

    [Fact]
    public async Task RefusesToStart_WhenCertificateIsUnusable()
    {
        var options = CreateOptions(ClientVerification.None) with
        {
            Tls = CreateTlsOptions(ClientVerification.None) with { CertificateFile = "/nowhere" },
        };
        var refusal = await Assert.ThrowsAsync<ConfigurationException>(() =>
            TestApiServer.StartAsync(status: null, options)
        );
        Assert.StartsWith(
            "restapi.certfile = '/nowhere': the file cannot be read: ",
            refusal.Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Responds_WhileOtherClientsAreIdle()
    {
        await using var api = await TestApiServer.StartAsync(
            NodeStatusBuilder.Primary(TestApiServer.Clock),
            CreateOptions(ClientVerification.None),
            clientTimeout: TimeSpan.FromMinutes(2)
        );
        var idle = new List<System.Net.Sockets.Socket>();
        for (var i = 0; i < 500; i++)
        {
            idle.Add(await api.ConnectAsync());
        }

        await idle[0].SendAsync("GET / HTTP/1.0\r\n\r\n"u8.ToArray()); // Plain HTTP is rejected at once.
        await Eventually.HoldsAsync(
            "the others to be open",
            TimeSpan.FromSeconds(20),
            () => api.Api.ConnectionCount == 499,
            TestToken
        );
        Assert.Equal(200, (await TlsTestClient.SendOnceAsync(api, ReadRequest))!.Code);
        Assert.True(api.Api.ConnectionCount >= 499, "a health check had to wait until idle clients were dropped");
        idle.ForEach(socket => socket.Dispose());
    }

    [Fact]
    public async Task DropsIdleClient()
    {
        await using var api = await TestApiServer.StartAsync(
            NodeStatusBuilder.Primary(TestApiServer.Clock),
            CreateOptions(ClientVerification.None),
            clientTimeout: TimeSpan.FromSeconds(2)
        );
        using var idle = await api.ConnectAsync();

        // The server sends nothing, so the socket becomes readable only when the connection is closed.
        await Eventually.HoldsAsync(
            "the client to be dropped",
            TimeSpan.FromSeconds(40),
            () => idle.Poll(0, System.Net.Sockets.SelectMode.SelectRead) && api.Api.ConnectionCount == 0,
            TestToken
        );
    }

    [Theory]
    [InlineData("ECDHE-ECDSA-AES128-GCM-SHA256:ECDHE-RSA-AES128-GCM-SHA256", true)]
    [InlineData("HIGH:!aNULL", false)]
    [InlineData("", false)]
    public void SupportsOnlyIndividualCipherNames(string list, bool isSupported) =>
        Assert.Equal(isSupported, HaAgent.Hosting.Rest.Tls.CipherNames.TryCreatePolicy(list) is not null);

    private static async Task<string> GetServerSerialAsync(TestApiServer api)
    {
        await using var client = await TlsTestClient.ConnectAsync(api);
        return client.ServerSerial;
    }

    private static X509Certificate2 LoadClientCertificate(TestCertificates files) =>
        X509Certificate2.CreateFromPemFile(files.ClientCertificate, files.ClientKey);

    private void InstallServerCertificate(TestCertificates files)
    {
        File.Copy(files.ServerCertificate, _files.ServerCertificate, overwrite: true);
        File.Copy(files.ServerKey, _files.ServerKey, overwrite: true);
    }

    private RestTlsOptions CreateTlsOptions(ClientVerification verification) =>
        new(_files.ServerCertificate, _files.ServerKey, null, _files.CaCertificate, null, verification);

    private RestApiOptions CreateOptions(ClientVerification verification) =>
        TestApiServer.Options with
        {
            Tls = CreateTlsOptions(verification),
        };
}
