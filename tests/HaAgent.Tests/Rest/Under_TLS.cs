using System.Globalization;
using System.Security.Cryptography.X509Certificates;
using HaAgent.Configuration.Options;
using HaAgent.Core.Settings;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.Processes;
using HaAgent.Tests.Given;
using Microsoft.Extensions.Logging;

namespace HaAgent.Tests.Rest;

public sealed class Under_TLS : IDisposable
{
    private const string Look = "GET /patroni HTTP/1.0\r\n\r\n";
    private const string Act = "POST /reload HTTP/1.0\r\n\r\n";

    private readonly TempFolder _folder = TempFolder.Create("tls");
    private readonly TestCertificates _files;

    public Under_TLS() => _files = TestCertificates.Create(Path.Combine(_folder.Path, "own"));

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Answers_are_what_they_are_without()
    {
        await using var api = await RunningApi.StartAsync(
            Nodes.Primary(RunningApi.Clock),
            Options(ClientVerification.None) with
            {
                HttpExtraHeaders = [new("X-A", "plain")],
                HttpsExtraHeaders = [new("X-A", "tls")],
            }
        );
        var full = await SecureClient.AskAsync(api, Look);
        Assert.Equal((200, "tls"), (full!.Code, full.Header("X-A")));
        Assert.Equal(
            "HTTP/1.0 200 OK",
            (await SecureClient.AskAsync(api, "OPTIONS /primary HTTP/1.0\r\n\r\n"))!.StatusLine
        );

        await using var client = await SecureClient.ConnectAsync(api);
        const string Check = "OPTIONS /primary HTTP/1.1\r\nHost: a\r\n\r\n";
        await client.SendAsync(Check + Check[..9]); // One and a half requests.
        Assert.StartsWith("HTTP/1.1 200 OK", await client.ReadAsync("\r\n\r\n"), StringComparison.Ordinal);
        await client.SendAsync(
            Check[9..] + "PATCH /config HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\nConnection: close\r\n\r\n{\"ttl\":"
        );
        Assert.StartsWith("HTTP/1.1 200 OK", await client.ReadAsync("\r\n\r\n"), StringComparison.Ordinal);
        await client.SendAsync("31}");
        Assert.Equal(200, (await client.ReadToEndAsync()).Code);
        Assert.NotEmpty(api.Store.Writes);
    }

    /// <summary>
    /// A response without a length ends with the connection, and OpenSSL treats it as truncated without close_notify.
    /// </summary>
    [Fact]
    public async Task A_connection_ends_with_a_goodbye()
    {
        await using var api = await RunningApi.StartAsync(
            Nodes.Primary(RunningApi.Clock),
            Options(ClientVerification.None)
        );
        var client = await Command.RunAsync(
            InstalledPrograms.OpenSsl,
            ["s_client", "-quiet", "-connect", $"127.0.0.1:{api.Port}"],
            TimeSpan.FromSeconds(30),
            "OPTIONS /primary HTTP/1.0\r\n\r\n"
        );
        Assert.Equal("HTTP/1.0 200 OK\r\n\r\n", client.Out);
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
    public async Task Clients_are_asked_for_a_certificate_as_the_settings_say(
        ClientVerification verification,
        string client,
        int look,
        int act
    )
    {
        await using var api = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock), Options(verification));
        using var certificate = client switch
        {
            "trusted" => Client(_files),
            "untrusted" => Client(TestCertificates.Create(Path.Combine(_folder.Path, "foreign"))),
            _ => null,
        };
        Assert.Equal(look, (await SecureClient.AskAsync(api, Look, certificate))?.Code ?? 0);
        var answer = await SecureClient.AskAsync(api, Act, certificate);
        Assert.Equal(act, answer?.Code ?? 0);
        if (act == 403)
        {
            Assert.Equal("client certificate required", answer!.Body);
        }
    }

    [Fact]
    public async Task ShowsSecrets_OnlyToAReaderWithAClientCertificate()
    {
        const string Request = "GET /config HTTP/1.0\r\n\r\n";
        var options = Options(ClientVerification.Optional);
        await using var api = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock), options);
        api.Store.HoldConfig("""{"postgresql":{"before_stop":"notify hunter2"}}""");
        using var certificate = Client(_files);
        Assert.Contains("<masked>", (await SecureClient.AskAsync(api, Request))!.Body);
        Assert.Contains("hunter2", (await SecureClient.AskAsync(api, Request, certificate))!.Body);
    }

    [Fact]
    public async Task The_address_is_looked_at_before_the_certificate_and_the_password_after_it()
    {
        var options = Options(ClientVerification.Optional) with { Authentication = new("admin", "secret") };
        await using var api = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock), options);
        Assert.Equal(403, (await SecureClient.AskAsync(api, Act))!.Code);
        using var certificate = Client(_files);
        Assert.Equal(401, (await SecureClient.AskAsync(api, Act, certificate))!.Code);
        await api.Api.ApplyAsync(options with { Allowlist = ["10.0.0.0/8"] }, Stop);
        Assert.Equal("Access is denied", (await SecureClient.AskAsync(api, Act))!.Body);
    }

    [Fact]
    public async Task A_renewed_certificate_is_taken_over_by_a_reload_and_a_bad_one_is_not()
    {
        var options = Options(ClientVerification.None);
        await using var api = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock), options);
        var port = api.Port;
        var first = await SerialAsync(api);
        await using var open = await SecureClient.ConnectAsync(api);

        Install(TestCertificates.Create(Path.Combine(_folder.Path, "renewed")));
        await api.Api.ApplyAsync(options, Stop);
        var second = await SerialAsync(api);
        Assert.NotEqual(first, second);

        // An older connection gets one more response and is then closed.
        await open.SendAsync("OPTIONS /primary HTTP/1.1\r\n\r\n");
        Assert.Contains("Connection: close", (await open.ReadToEndAsync()).Headers);

        await File.WriteAllTextAsync(_files.ServerKey, "no key", Stop);
        await api.Api.ApplyAsync(options, Stop);
        Assert.Equal(second, await SerialAsync(api));

        Install(TestCertificates.Create(Path.Combine(_folder.Path, "expired"), areExpired: true));
        await api.Api.ApplyAsync(options, Stop);
        Assert.Equal(second, await SerialAsync(api));
        Assert.Equal(port, api.Port);
    }

    /// <summary>
    /// An invalid record makes OpenSSL throw a non-public exception, and sending close_notify throws another.
    /// </summary>
    [Fact]
    public async Task Nothing_is_kept_of_a_client_that_sends_nonsense_after_the_handshake()
    {
        await using var api = await RunningApi.StartAsync(
            Nodes.Primary(RunningApi.Clock),
            Options(ClientVerification.None)
        );
        for (var i = 0; i < 20; i++)
        {
            await using var client = await SecureClient.ConnectAsync(api);
            await client.SendGarbledAsync();
        }

        Assert.Equal(200, (await SecureClient.AskAsync(api, Look))!.Code);
        await Eventually.HoldsAsync(
            "no connection to be left",
            TimeSpan.FromSeconds(10),
            () => api.Api.ConnectionCount == 0,
            Stop
        );
    }

    /// <summary>
    /// The reload removes the password and the new TLS settings fail. The API must not end up unprotected.
    /// </summary>
    [Fact]
    public async Task The_password_stays_when_certificates_were_to_take_its_place_and_cannot()
    {
        var guarded = RunningApi.Options with { Authentication = new("admin", "secret") };
        await using var api = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock), guarded);
        var key = await File.ReadAllTextAsync(_files.ServerKey, Stop);
        await File.WriteAllTextAsync(_files.ServerKey, "no key", Stop);
        await api.Api.ApplyAsync(Options(ClientVerification.Required), Stop);
        Assert.Equal(401, (await api.AskAsync("POST", "/reload")).Code);

        // The same applies if the server certificate is removed while verify_client stays set.
        await File.WriteAllTextAsync(_files.ServerKey, key, Stop);
        await api.Api.ApplyAsync(Options(ClientVerification.Required), Stop);
        await api.Api.ApplyAsync(
            RunningApi.Options with
            {
                Tls = Tls(ClientVerification.Required) with { CertificateFile = null },
            },
            Stop
        );
        Assert.Null(await SecureClient.AskAsync(api, Look));
        using var certificate = Client(_files);
        Assert.Equal(202, (await SecureClient.AskAsync(api, Act, certificate))!.Code);
    }

    [Fact]
    public async Task The_log_tells_why_a_client_is_not_let_in_also_beside_a_check_in_plain_HTTP()
    {
        using var log = new WrittenLog();
        await using var api = await RunningApi.StartAsync(
            Nodes.Primary(RunningApi.Clock),
            Options(ClientVerification.Required),
            log
        );
        using (var plain = await api.ConnectAsync())
        {
            await plain.SendAsync("GET / HTTP/1.0\r\n\r\n"u8.ToArray());
            await HasWarnedAsync(1);
        }

        var expired = TestCertificates.Create(Path.Combine(_folder.Path, "expired"), areExpired: true);
        await api.Api.ApplyAsync(
            Options(ClientVerification.Required) with
            {
                Tls = Tls(ClientVerification.Required) with { AuthorityFile = expired.Authority },
            },
            Stop
        );
        using var certificate = Client(expired);
        Assert.Null(await SecureClient.AskAsync(api, Look, certificate));
        await HasWarnedAsync(2);
        Assert.Matches(
            $"TLS handshake with 127.0.0.1 failed: the certificate of serial number {certificate.SerialNumber} is not accepted: .*expired",
            log.Of(LogLevel.Warning)[1]
        );

        Task HasWarnedAsync(int count) =>
            Eventually.HoldsAsync(
                $"{count} warnings",
                TimeSpan.FromSeconds(20),
                () => log.Of(LogLevel.Warning).Length == count,
                Stop
            );
    }

    [Fact]
    public async Task Who_was_vouched_for_by_an_authority_that_was_replaced_changes_nothing_any_more()
    {
        var options = Options(ClientVerification.Optional);
        await using var api = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock), options);
        using var certificate = Client(_files);
        await using var open = await SecureClient.ConnectAsync(api, certificate);
        await open.SendAsync("OPTIONS /primary HTTP/1.1\r\nHost: a\r\n\r\n");
        await open.ReadAsync("\r\n\r\n");
        File.Copy(
            TestCertificates.Create(Path.Combine(_folder.Path, "next")).Authority,
            _files.Authority,
            overwrite: true
        );
        await api.Api.ApplyAsync(options, Stop);
        await open.SendAsync("POST /reload HTTP/1.1\r\nHost: a\r\n\r\n");
        Assert.Equal(403, (await open.ReadToEndAsync()).Code);
    }

    [Fact]
    public async Task Can_be_switched_on_and_off_while_the_API_listens_and_its_address_follows()
    {
        await using var api = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock));
        Assert.Equal("http://127.0.0.1:0/patroni", api.Api.ApiUrl);
        Assert.DoesNotContain(
            "certificate_expiry",
            (await api.AskAsync("GET", "/metrics")).Body,
            StringComparison.Ordinal
        );

        await api.Api.ApplyAsync(
            Options(ClientVerification.None) with
            {
                Tls = Tls(ClientVerification.None) with { KeyFile = "/nowhere" },
            },
            Stop
        );
        Assert.Equal("http://127.0.0.1:0/patroni", api.Api.ApiUrl); // The TLS settings were rejected.
        Assert.Equal(200, (await api.AskAsync("GET", "/")).Code);

        await api.Api.ApplyAsync(Options(ClientVerification.None), Stop);
        Assert.Equal("https://127.0.0.1:0/patroni", api.Api.ApiUrl);
        using var certificate = X509CertificateLoader.LoadCertificateFromFile(_files.ServerCertificate);
        var expiry = new DateTimeOffset(certificate.NotAfter)
            .ToUnixTimeSeconds()
            .ToString(CultureInfo.InvariantCulture);
        var metrics = await SecureClient.AskAsync(api, "GET /metrics HTTP/1.0\r\n\r\n");
        Assert.Matches($"haagent_restapi_certificate_expiry\\{{.*\\}} {expiry}", metrics!.Body);

        await api.Api.ApplyAsync(RunningApi.Options, Stop);
        Assert.Equal(200, (await api.AskAsync("GET", "/")).Code);
    }

    [Fact]
    public async Task No_start_without_a_usable_certificate()
    {
        var options = Options(ClientVerification.None) with
        {
            Tls = Tls(ClientVerification.None) with { CertificateFile = "/nowhere" },
        };
        var refusal = await Assert.ThrowsAsync<ConfigurationException>(() =>
            RunningApi.StartAsync(status: null, options)
        );
        Assert.StartsWith(
            "restapi.certfile = '/nowhere': the file cannot be read: ",
            refusal.Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Clients_that_never_begin_the_handshake_keep_nobody_waiting_and_are_dropped()
    {
        await using var api = await RunningApi.StartAsync(
            Nodes.Primary(RunningApi.Clock),
            Options(ClientVerification.None),
            clientTimeout: TimeSpan.FromSeconds(6)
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
            Stop
        );
        var began = RunningApi.Clock.GetTimestamp();
        Assert.Equal(200, (await SecureClient.AskAsync(api, Look))!.Code);
        Assert.True(
            RunningApi.Clock.GetElapsedTime(began) < TimeSpan.FromSeconds(5),
            "a health check had to wait for idle clients"
        );
        await Eventually.HoldsAsync(
            "all to be dropped",
            TimeSpan.FromSeconds(40),
            () => api.Api.ConnectionCount == 0,
            Stop
        );
        idle.ForEach(socket => socket.Dispose());
    }

    [Theory]
    [InlineData("ECDHE-ECDSA-AES128-GCM-SHA256:ECDHE-RSA-AES128-GCM-SHA256", true)]
    [InlineData("HIGH:!aNULL", false)]
    [InlineData("", false)]
    public void Ciphers_are_understood_by_their_names(string list, bool isUnderstood) =>
        Assert.Equal(isUnderstood, HaAgent.Rest.Tls.CipherNames.Policy(list) is not null);

    private static async Task<string> SerialAsync(RunningApi api)
    {
        await using var client = await SecureClient.ConnectAsync(api);
        return client.ServerSerial;
    }

    private static X509Certificate2 Client(TestCertificates files) =>
        X509Certificate2.CreateFromPemFile(files.ClientCertificate, files.ClientKey);

    private void Install(TestCertificates files)
    {
        File.Copy(files.ServerCertificate, _files.ServerCertificate, overwrite: true);
        File.Copy(files.ServerKey, _files.ServerKey, overwrite: true);
    }

    private RestTlsOptions Tls(ClientVerification verification) =>
        new(_files.ServerCertificate, _files.ServerKey, null, _files.Authority, null, verification);

    private RestApiOptions Options(ClientVerification verification) =>
        RunningApi.Options with
        {
            Tls = Tls(verification),
        };
}
