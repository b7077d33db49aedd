using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;

namespace HaAgent.Testing;

/// <summary>An HTTP server that records the requests that it receives. Their bodies must be ASCII.</summary>
public sealed class WebhookReceiver : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stop = new();
    private Task _serving = Task.CompletedTask;

    private WebhookReceiver() { }

    /// <summary>A URL whose path stands for a secret.</summary>
    public string Url => $"http://{_listener.LocalEndpoint}/hunter2";

    public ConcurrentQueue<ReceivedWebhook> Requests { get; } = [];

    public IEnumerable<JsonNode> Events => Requests.Select(request => JsonNode.Parse(request.Body)!);

    /// <summary>The status codes of the next responses. When the queue is empty, the code is 204.</summary>
    public ConcurrentQueue<int> StatusCodes { get; } = [];

    /// <summary>Whether requests that arrive now never get a response.</summary>
    public bool IsHung { get; set; }

    /// <summary>Whether to respond like an HTTP/1.0 server that is slow to close the connection.</summary>
    public bool ClosesLate { get; set; }

    public static WebhookReceiver Start()
    {
        var receiver = new WebhookReceiver();
        receiver._listener.Start();
        receiver._serving = Task.Run(receiver.AcceptAsync);
        return receiver;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _listener.Dispose();
    }

    private async Task AcceptAsync()
    {
        while (true)
        {
            _ = RespondAsync(await _listener.AcceptTcpClientAsync(_stop.Token));
        }
    }

    private async Task RespondAsync(TcpClient client)
    {
        using (client)
        {
            using var reader = new StreamReader(client.GetStream());
            var headers = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
            await reader.ReadLineAsync(_stop.Token);
            while ((await reader.ReadLineAsync(_stop.Token))?.Split(": ", 2) is [var name, var value])
            {
                headers[name] = value;
            }

            var body = new char[int.Parse(headers["Content-Length"], CultureInfo.InvariantCulture)];
            await reader.ReadBlockAsync(body, _stop.Token);
            var delay = IsHung ? Timeout.Infinite : 0;
            Requests.Enqueue(new ReceivedWebhook(headers, new string(body)));
            await Task.Delay(delay, _stop.Token);
            var code = StatusCodes.TryDequeue(out var next) ? next : 204;
            var response = ClosesLate
                ? $"HTTP/1.0 {code} x\r\nContent-Length: 0\r\n\r\n"
                : $"HTTP/1.1 {code} x\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";
            await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(response), _stop.Token);
            if (ClosesLate)
            {
                await reader.ReadLineAsync(_stop.Token);
            }
        }
    }
}

/// <summary>A request to a <see cref="WebhookReceiver"/>.</summary>
public sealed record ReceivedWebhook(IReadOnlyDictionary<string, string> Headers, string Body);
