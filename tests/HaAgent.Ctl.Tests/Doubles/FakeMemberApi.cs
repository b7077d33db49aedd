using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace HaAgent.Ctl.Tests.Doubles;

/// <summary>
/// A fake REST API of a member. It records each request and returns the given responses in order, one per connection.
/// </summary>
internal sealed class FakeMemberApi : IAsyncDisposable
{
    /// <summary>A URL that refuses connections.</summary>
    public const string UnreachableUrl = "http://127.0.0.1:1";

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _shutdown = new();
    private readonly Queue<(int Code, string Body)> _responses;
    private readonly X509Certificate2? _certificate;
    private readonly Task _serving;

    public FakeMemberApi(params (int Code, string Body)[] responses)
        : this(certificate: null, responses) { }

    /// <summary>Starts the server.</summary>
    /// <param name="certificate">The server certificate with its private key, or null for plain HTTP.</param>
    public FakeMemberApi(X509Certificate2? certificate, params (int Code, string Body)[] responses)
    {
        _certificate = certificate;
        _responses = new Queue<(int Code, string Body)>(responses);
        _listener.Start();
        var scheme = certificate is null ? "http" : "https";
        Url = string.Create(
            CultureInfo.InvariantCulture,
            $"{scheme}://127.0.0.1:{((IPEndPoint)_listener.LocalEndpoint).Port}"
        );
        _serving = ServeAsync();
    }

    public string Url { get; }

    /// <summary>The method, path and body of each request, in order.</summary>
    public List<string> Requests { get; } = [];

    public List<string?> Authorizations { get; } = [];

    /// <summary>The subject of each connection's client certificate, or null if the client sent none.</summary>
    public List<string?> ClientCertificates { get; } = [];

    /// <summary>The responses for paths whose requests have no fixed place in the order.</summary>
    public Dictionary<string, (int Code, string Body)> ResponsesByPath { get; } = [];

    /// <summary>Called before each response is sent.</summary>
    public Action? OnRequest { get; set; }

    /// <summary>Whether to close the connection instead of responding.</summary>
    public bool ClosesWithoutResponse { get; set; }

    public async ValueTask DisposeAsync()
    {
        await _shutdown.CancelAsync();
        await _serving;
        _listener.Dispose();
        _shutdown.Dispose();
    }

    private async Task ServeAsync()
    {
        while (!_shutdown.IsCancellationRequested)
        {
            try
            {
                using var client = await _listener.AcceptTcpClientAsync(_shutdown.Token);
                await using var stream = await NegotiateTlsAsync(client.GetStream());
                await RespondAsync(stream);
            }
            catch (Exception exception) when (IsConnectionAborted(exception))
            {
                // The test has finished, or the client rejected the certificate.
            }
        }
    }

    private static bool IsConnectionAborted(Exception exception) =>
        exception
            is OperationCanceledException
                or IOException
                or System.Security.Authentication.AuthenticationException;

    private async Task<Stream> NegotiateTlsAsync(Stream plain)
    {
        if (_certificate is null)
        {
            return plain;
        }

        var secured = new SslStream(plain);
        var options = new SslServerAuthenticationOptions
        {
            ServerCertificate = _certificate,
            ClientCertificateRequired = true, // requests a certificate; the callback also accepts none
            RemoteCertificateValidationCallback = RecordClientCertificate,
        };
        await secured.AuthenticateAsServerAsync(options, _shutdown.Token);
        return secured;
    }

    private bool RecordClientCertificate(
        object sender,
        X509Certificate? certificate,
        X509Chain? chain,
        SslPolicyErrors errors
    )
    {
        ClientCertificates.Add(certificate?.Subject);
        const SslPolicyErrors AcceptedErrors =
            SslPolicyErrors.RemoteCertificateNotAvailable | SslPolicyErrors.RemoteCertificateChainErrors;
        return (errors & ~AcceptedErrors) == SslPolicyErrors.None;
    }

    private async Task RespondAsync(Stream stream)
    {
        using var reader = new StreamReader(stream, Encoding.UTF8, leaveOpen: true);
        if ((await reader.ReadLineAsync(_shutdown.Token))?.Split(' ') is not { Length: > 2 } request)
        {
            return; // the client closed the connection after the TLS handshake
        }

        var headers = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        while (await reader.ReadLineAsync(_shutdown.Token) is { Length: > 0 } line)
        {
            var colon = line.IndexOf(':', Ordinal);
            headers[line[..colon]] = line[(colon + 1)..].Trim();
        }

        var body = new char[int.Parse(headers.GetValueOrDefault("Content-Length", "0"), CultureInfo.InvariantCulture)];
        if (body.Length > 0)
        {
            // The check above is needed because reading zero characters would block until more data arrives.
            await reader.ReadBlockAsync(body, _shutdown.Token);
        }

        Requests.Add($"{request[0]} {request[1]} {new string(body)}".TrimEnd());
        Authorizations.Add(headers.GetValueOrDefault("Authorization"));
        OnRequest?.Invoke();
        if (ClosesWithoutResponse)
        {
            return;
        }

        var (code, text) = TakeResponse(path: request[1]);
        var bytes = Encoding.UTF8.GetBytes(text);
        var head = string.Create(
            CultureInfo.InvariantCulture,
            $"HTTP/1.1 {code} x\r\nContent-Length: {bytes.Length}\r\nConnection: close\r\n\r\n"
        );
        await stream.WriteAsync((byte[])[.. Encoding.ASCII.GetBytes(head), .. bytes], _shutdown.Token);
    }

    private (int Code, string Body) TakeResponse(string path) =>
        ResponsesByPath.TryGetValue(path, out var response) || _responses.TryDequeue(out response)
            ? response
            : (500, "not expected");
}
