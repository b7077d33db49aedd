using System.Collections.Immutable;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Etcdserverpb;
using HaAgent.Dcs.Grpc;

namespace HaAgent.Dcs.Etcd;

/// <summary>What etcd's old v2 protocol shows of a cluster. Its keys are separate from those of v3, and a v3 client never sees them.</summary>
public abstract record OldKeys
{
    private OldKeys() { }

    /// <summary>There are none. A member that serves the protocol said so, or no member serves it.</summary>
    public sealed record None : OldKeys;

    /// <param name="Url">Where they were seen.</param>
    public sealed record Found(string Url) : OldKeys;

    /// <summary>Neither yes nor no.</summary>
    public sealed record Unclear(string Why) : OldKeys;
}

/// <summary>Asks every member for a cluster's keys by the v2 protocol, which is plain HTTP and JSON.</summary>
/// <remarks>
/// Each member has its own switch for the protocol (<c>--enable-v2</c>), but all members store the same keys. A member that does not serve the
/// protocol says nothing about them. The answer of one that does is enough, if it is asked for a quorum's answer.
/// </remarks>
internal static class OldKeySpace
{
    private const int KeyNotFound = 100; // etcd's own error code, in a 404
    private const int LongestAnswer = 1 << 24; // bytes; a cluster's keys are some thousands

    /// <summary>The answer of one member. If it has several addresses, the first value in this list wins.</summary>
    internal enum Answer
    {
        HasKeys,
        NoKeys,
        NotServed,
        Unclear,
    }

    /// <summary>The addresses of each member that runs.</summary>
    /// <param name="answered">The address that gave the list. It belongs to that member, whatever addresses the member publishes.</param>
    /// <param name="isProxy">Any member may be behind that address, so its answer is an additional one.</param>
    internal static ImmutableArray<ImmutableArray<Uri>> Addresses(MemberListResponse list, Uri answered, bool isProxy)
    {
        // If several members publish the same address (etcd's default is http://localhost:2379), it leads to one of them at most.
        var own = list
            .Members.SelectMany(member => member.ClientURLs.Distinct())
            .CountBy(url => url)
            .Where(named => named.Value == 1)
            .Select(named => named.Key)
            .ToHashSet();
        var members = list
            .Members.Where(member => member.ClientURLs.Count > 0)
            .Select(member =>
                member
                    .ClientURLs.Where(own.Contains)
                    .Select(EtcdMembers.Address)
                    .OfType<Uri>()
                    .Concat(!isProxy && member.ID == list.Header.MemberId ? [answered] : [])
                    .Distinct()
                    .ToImmutableArray()
            );
        return isProxy ? [.. members, [answered]] : [.. members];
    }

    public static async Task<OldKeys> AskAsync(
        EtcdOptions options,
        ImmutableArray<ImmutableArray<Uri>> members,
        TimeSpan patience,
        TimeProvider clock,
        CancellationToken stop
    )
    {
        using var deadline = new CancellationTokenSource(patience, clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, deadline.Token);
        using var http = new HttpClient(Http2Handlers.Create(patience, options.Tls))
        {
            Timeout = Timeout.InfiniteTimeSpan,
            MaxResponseContentBufferSize = LongestAnswer,
        };
        if (options.User is { } user)
        {
            var credentials = Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user.Name}:{user.Password}"));
            http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Basic", credentials);
        }

        var path =
            "/v2/keys" + string.Join('/', options.Keys.Prefix.TrimEnd('/').Split('/').Select(Uri.EscapeDataString));
        var answers = await Task.WhenAll(
                members.Select(async member =>
                {
                    var asked = member
                        .Where(options.Allows)
                        .Select(url => AskOneAsync(http, new Uri(url, path), either.Token));
                    var said = await Task.WhenAll(asked).ConfigureAwait(false);
                    return said.Length > 0
                        ? said.MinBy(one => one.Answer)
                        : ("a member", Answer.Unclear, "names no address of its own");
                })
            )
            .ConfigureAwait(false);
        stop.ThrowIfCancellationRequested();
        return Verdict(answers);
    }

    internal static OldKeys Verdict(IReadOnlyCollection<(string Url, Answer Answer, string Detail)> answers)
    {
        if (answers.FirstOrDefault(a => a.Answer == Answer.HasKeys) is { Url: { } url })
        {
            return new OldKeys.Found(url);
        }

        var doubtful = answers.Where(a => a.Answer is Answer.Unclear).ToList();
        if ((doubtful.Count == 0 && answers.Count > 0) || answers.Any(a => a.Answer == Answer.NoKeys))
        {
            return new OldKeys.None();
        }

        return new OldKeys.Unclear(
            string.Join("; ", doubtful.Select(a => $"{a.Url}: {a.Detail}").DefaultIfEmpty("etcd names no member"))
        );
    }

    /// <summary>Only answers of etcd itself are used: a proxy in front of it has pages of its own.</summary>
    internal static Answer Judge(int code, string body)
    {
        if (code == 404 && body.Trim() == "404 page not found")
        {
            return Answer.NotServed;
        }

        try
        {
            using var document = JsonDocument.Parse(body);
            var root = document.RootElement;
            return root.ValueKind != JsonValueKind.Object ? Answer.Unclear
                : code == 404
                && root.TryGetProperty("errorCode", out var error)
                && error.TryGetInt32(out var number)
                && number == KeyNotFound
                    ? Answer.NoKeys
                : code == 200 && root.TryGetProperty("node", out var node) && node.ValueKind == JsonValueKind.Object
                    ? HoldsValue(node) ? Answer.HasKeys
                        : Answer.NoKeys
                : Answer.Unclear;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return Answer.Unclear;
        }
    }

    private static async Task<(string Url, Answer Answer, string Detail)> AskOneAsync(
        HttpClient http,
        Uri url,
        CancellationToken either
    )
    {
        try
        {
            using var response = await http.GetAsync(new Uri(url + "?quorum=true&recursive=true"), either)
                .ConfigureAwait(false);
            var body = await response.Content.ReadAsStringAsync(either).ConfigureAwait(false);
            return (url.ToString(), Judge((int)response.StatusCode, body), $"answered {(int)response.StatusCode}");
        }
        catch (HttpRequestException e) when (e.InnerException is SocketException)
        {
            return (url.ToString(), Answer.Unclear, e.InnerException.Message);
        }
        catch (OperationCanceledException)
        {
            return (url.ToString(), Answer.Unclear, "no answer in time");
        }
        catch (Exception e) when (e is HttpRequestException or IOException)
        {
            return (url.ToString(), Answer.Unclear, e.Message);
        }
    }

    /// <summary>A directory without keys can still exist.</summary>
    private static bool HoldsValue(JsonElement node) =>
        node.TryGetProperty("dir", out var directory) && directory.ValueKind == JsonValueKind.True
            ? node.TryGetProperty("nodes", out var nodes)
                && nodes.ValueKind == JsonValueKind.Array
                && nodes.EnumerateArray().Any(HoldsValue)
            : node.TryGetProperty("value", out _);
}
