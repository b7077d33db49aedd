using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;
using HaAgent.Features.Web;
using HaAgent.Features.Web.Access;
using HaAgent.Features.Web.Monitoring;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Runtime.Ports;
using HaAgent.Shared.Agents;
using HaAgent.Testing;
using Microsoft.Extensions.Logging;

namespace HaAgent.Features.Tests.Web;

/// <summary>Runs the web page beside the REST API of a primary that is the only member of its cluster.</summary>
internal sealed class TestWebPage : ISettingsSource, IAsyncDisposable
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly WebService _service;
    private readonly CtlOptions _ctl;
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    private TestWebPage(TestApiServer rest, RestApiOptions options)
    {
        Rest = rest;
        _ctl = new CtlOptions { Authentication = options.Authentication };
        var apiUrl = $"http://127.0.0.1:{rest.Port}/patroni";
        var identity = new NodeIdentity(NodeStatusBuilder.Self, "demo", "postgres://n1/postgres", apiUrl);
        rest.Dcs.Cluster = rest.Dcs.Cluster with { Members = [new() { Name = identity.Name, ApiUrl = apiUrl }] };
        var sources = new MonitorSources(identity, rest.Dcs, rest.PublishedStatus, this, TimeProvider.System);
        _service = new WebService(sources, Task.FromResult(rest.Api), Log);
    }

    public TestApiServer Rest { get; }
    public CapturedLog Log { get; } = new();
    public int Port { get; } = Ports.Lease();
    public HaSettings Current => HaSettings.Default;
    public string DynamicJson => "{}";

    /// <summary>Starts the REST API. The page is off until <see cref="Apply"/> turns it on.</summary>
    /// <param name="restapi">Keys of the <c>restapi</c> section, in YAML flow style.</param>
    public static async Task<TestWebPage> PrepareAsync(string restapi = "") =>
        new(await SecuredApi.StartAsync(restapi), SecuredApi.ParseOptions(restapi));

    /// <inheritdoc cref="PrepareAsync"/>
    public static async Task<TestWebPage> StartAsync(string restapi = "", bool isReadOnly = false)
    {
        var page = await PrepareAsync(restapi);
        page.Apply(new WebOptions { Listen = ("127.0.0.1", page.Port), IsReadOnly = isReadOnly });
        await page.WaitForLogAsync(LogLevel.Information, "The web page is at");
        return page;
    }

    public void Apply(WebOptions options) => _service.Apply(options, _ctl);

    public Task WaitForLogAsync(LogLevel level, string text) =>
        Eventually.HoldsAsync($"the log has: {text}", Timeout, () =>
            Log.GetLines(level).Any(line => line.Contains(text, StringComparison.Ordinal))
        );

    public Task<HttpResponseMessage> GetAsync(string path) => _http.GetAsync($"http://127.0.0.1:{Port}{path}");

    public async Task<JsonNode> GetJsonAsync(string path) =>
        JsonNode.Parse(await _http.GetStringAsync($"http://127.0.0.1:{Port}{path}"))!;

    /// <summary>Waits for a snapshot that meets the condition.</summary>
    public Task<JsonNode> WaitForSnapshotAsync(string description, Func<JsonNode, bool> condition) =>
        Eventually.FindAsync(description, Timeout, async () =>
        {
            var snapshot = await GetJsonAsync("/api/cluster");
            return condition(snapshot) ? snapshot : null;
        });

    /// <param name="headers">Lines of the form <c>Name: value</c>.</param>
    public async Task<(int Code, string Text)> PostAsync(string action, string body, params string[] headers)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://127.0.0.1:{Port}/api/actions/{action}");
        request.Content = new StringContent(body, Encoding.UTF8, "application/json");
        foreach (var header in headers.Select(line => line.Trim().Split(": ")))
        {
            if (!request.Headers.TryAddWithoutValidation(header[0], header[1]))
            {
                request.Content.Headers.ContentType = new(header[1]);
            }
        }

        using var response = await _http.SendAsync(request);
        return ((int)response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _service.DisposeAsync();
        await Rest.DisposeAsync();
        Ports.Release(Port);
    }

    void ISettingsSource.Accept(ConfigDocument document) => throw new NotSupportedException();

    public Task InitializeClusterAsync(bool isBootstrapped) => Task.CompletedTask;

    void ISettingsSource.ReloadLocal() => throw new NotSupportedException();
}
