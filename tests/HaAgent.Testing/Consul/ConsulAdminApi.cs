using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;

namespace HaAgent.Testing.Consul;

/// <summary>A client with which tests inspect and change Consul independently of the agent's client.</summary>
/// <remarks>
/// Paths are relative to <c>/v1/</c>. Each method throws <see cref="HttpRequestException"/> if Consul is unreachable
/// or responds with an error other than 404.
/// </remarks>
public sealed class ConsulAdminApi(string url, bool useAcls)
{
    /// <summary>The token that has every privilege if ACLs are enabled.</summary>
    public const string ManagementToken = "11111111-2222-3333-4444-555555555555";

    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false })
    {
        Timeout = TimeSpan.FromSeconds(15),
    };

    /// <summary>Returns the JSON response, or null if the status is 404.</summary>
    public Task<JsonNode?> GetAsync(string path) => SendForJsonAsync(HttpMethod.Get, path, "");

    /// <inheritdoc cref="GetAsync"/>
    public Task<JsonNode?> PutAsync(string path, string body = "") => SendForJsonAsync(HttpMethod.Put, path, body);

    /// <inheritdoc cref="GetAsync"/>
    public Task<JsonNode?> DeleteAsync(string path) => SendForJsonAsync(HttpMethod.Delete, path, "");

    /// <summary>Returns the <c>X-Consul-Index</c> header of the response to a GET request.</summary>
    public async Task<long> GetIndexAsync(string path)
    {
        using var response = await SendAsync(HttpMethod.Get, path, []);
        return long.Parse(response.Headers.GetValues("X-Consul-Index").Single(), CultureInfo.InvariantCulture);
    }

    internal async Task<HttpResponseMessage> SendAsync(HttpMethod method, string path, byte[] body)
    {
        using var request = new HttpRequestMessage(method, new Uri($"{url}/v1/{path}"));
        request.Content = body.Length > 0 ? new ByteArrayContent(body) : null;
        if (useAcls)
        {
            request.Headers.Add("X-Consul-Token", ManagementToken);
        }

        var response = await Http.SendAsync(request);
        if (response.IsSuccessStatusCode || response.StatusCode == HttpStatusCode.NotFound)
        {
            return response;
        }

        using (response)
        {
            var error = await response.Content.ReadAsStringAsync();
            throw new HttpRequestException($"{method} /v1/{path} returned {(int)response.StatusCode}: {error}");
        }
    }

    private async Task<JsonNode?> SendForJsonAsync(HttpMethod method, string path, string body)
    {
        using var response = await SendAsync(method, path, Encoding.UTF8.GetBytes(body));
        var text = await response.Content.ReadAsStringAsync();
        return response.IsSuccessStatusCode && text.Length > 0 ? JsonNode.Parse(text) : null;
    }
}
