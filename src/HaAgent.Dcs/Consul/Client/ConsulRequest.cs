using System.Net;

namespace HaAgent.Dcs.Consul.Client;

/// <summary>One request to Consul's HTTP API.</summary>
/// <param name="Path">The escaped path after <c>/v1/</c>, with its query string, such as <c>kv/a/?recurse</c>.</param>
/// <param name="Json">The body; null for none.</param>
internal sealed record ConsulRequest(HttpMethod Method, string Path, string? Json = null)
{
    /// <summary>A status other than 200 that is a regular response to this request, such as 404.</summary>
    public HttpStatusCode? ExpectedStatus { get; init; }

    /// <summary>Whether the request concerns the Consul agent's own datacenter, whatever <c>consul.dc</c> is.</summary>
    public bool IsLocal => Path.Split('/')[0] is "agent" or "catalog" or "health";
}
