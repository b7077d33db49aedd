using System.Net.Sockets;
using System.Text;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Rest.PeerClient;
using HaAgent.Rest.Tls;

namespace HaAgent.Web.Monitoring;

/// <summary>The response of a member's REST API.</summary>
/// <param name="Code">The HTTP status code; null if no response arrived.</param>
/// <param name="Text">The body, or the reason why no response arrived.</param>
internal sealed record MemberAnswer(int? Code, string Text);

/// <summary>Sends requests to the REST APIs of the members. Failures are returned, not thrown.</summary>
internal sealed class MemberRequests(MemberClient client, TimeProvider clock)
{
    /// <param name="endpoint">The path and the query, without the leading slash.</param>
    public Task<MemberAnswer> GetAsync(Member member, string endpoint, TimeSpan timeout) =>
        SendAsync(HttpMethod.Get, member, endpoint, content: null, timeout);

    /// <inheritdoc cref="GetAsync"/>
    public async Task<MemberAnswer> SendAsync(
        HttpMethod method,
        Member member,
        string endpoint,
        HttpContent? content,
        TimeSpan timeout
    )
    {
        if (
            !Uri.TryCreate(MemberUrl.BracketIpv6Host(member.ApiUrl), UriKind.Absolute, out var api)
            || api.Scheme is not ("http" or "https")
        )
        {
            return new(Code: null, "its member key has no valid api_url");
        }

        using var deadline = new CancellationTokenSource(timeout, clock);
        try
        {
            using var response = await client.SendAsync(method, new Uri(api, "/" + endpoint), deadline.Token, content);

            // ReadAsStringAsync would throw if the response named an unknown character set.
            var body = await response.Content.ReadAsByteArrayAsync(deadline.Token);
            return new((int)response.StatusCode, Encoding.UTF8.GetString(body));
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            return new(Code: null, "no response in time");
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or IOException)
        {
            return new(Code: null, PeerTlsException.Find(e)?.Message ?? e.Message);
        }
    }
}
