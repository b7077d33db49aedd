using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;

namespace HaAgent.Testing.Etcd;

/// <summary>
/// A client for etcd's JSON gateway, which lets tests inspect etcd without using the agent's own client. It does not
/// support TLS.
/// </summary>
internal sealed class EtcdGateway : IDisposable
{
    private const string Administrator = "root"; // etcd requires a user with this name
    private const string AdministratorPassword = "test-root-password";

    private const string Role = "agents";

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false })
    {
        Timeout = TimeSpan.FromSeconds(3),
    };

    private bool _wantsLogin;

    /// <summary>Reads keys and values linearizably.</summary>
    /// <param name="end">The exclusive end of the key range, or null to read only <paramref name="key"/>.</param>
    public async Task<IReadOnlyList<KeyValuePair<string, StoredValue>>> RangeAsync(
        EtcdServer member,
        string key,
        string? end = null
    )
    {
        var request = new JsonObject { ["key"] = Base64(key) };
        if (end is not null)
        {
            request["range_end"] = Base64(end);
        }

        var answer = await PostAsync(member, "/v3/kv/range", request);
        return answer["kvs"] is JsonArray found ? [.. found.Select(kv => Stored(kv!.AsObject()))] : [];
    }

    /// <summary>Writes a key without a lease.</summary>
    public Task WriteAsync(EtcdServer member, string key, string value) =>
        PostAsync(member, "/v3/kv/put", new() { ["key"] = Base64(key), ["value"] = Base64(value) });

    /// <summary>Returns the remaining TTL in whole seconds. It is negative if the lease no longer exists.</summary>
    public async Task<TimeSpan> LeaseLeftAsync(EtcdServer member, long lease) =>
        TimeSpan.FromSeconds(Number(await PostAsync(member, "/v3/lease/timetolive", Named(lease)), "TTL"));

    public Task EndLeaseAsync(EtcdServer member, long lease) => PostAsync(member, "/v3/lease/revoke", Named(lease));

    public async Task<bool> IsLeaderAsync(EtcdServer member)
    {
        var status = await PostAsync(member, "/v3/maintenance/status", []);
        return (string?)status["leader"] == (string?)status["header"]?["member_id"];
    }

    /// <summary>Returns the revision of etcd, which increases with every change to any key.</summary>
    public async Task<long> RevisionAsync(EtcdServer member)
    {
        var answer = await PostAsync(member, "/v3/kv/range", new() { ["key"] = Base64("/") });
        return Number(answer["header"]!.AsObject(), "revision"); // every response has a header
    }

    /// <summary>Enables authentication and creates a user with read and write access to <c>/service/</c>.</summary>
    public async Task RequireLoginAsync(EtcdServer member, string user, string password)
    {
        var everything = new JsonObject
        {
            ["key"] = Base64("/service/"),
            ["range_end"] = Base64("/service0"),
            ["permType"] = "READWRITE",
        };
        (string Path, JsonObject Request)[] steps =
        [
            ("user/add", new() { ["name"] = Administrator, ["password"] = AdministratorPassword }),
            ("role/add", new() { ["name"] = Administrator }),
            ("user/grant", new() { ["user"] = Administrator, ["role"] = Administrator }),
            ("user/add", new() { ["name"] = user, ["password"] = password }),
            ("role/add", new() { ["name"] = Role }),
            ("role/grant", new() { ["name"] = Role, ["perm"] = everything }),
            ("user/grant", new() { ["user"] = user, ["role"] = Role }),
            ("enable", []),
        ];
        foreach (var (path, request) in steps)
        {
            await PostAsync(member, "/v3/auth/" + path, request);
        }

        _wantsLogin = true;
    }

    /// <summary>Creates a user without permissions.</summary>
    public Task AddUserAsync(EtcdServer member, string user, string password) =>
        PostAsync(member, "/v3/auth/user/add", new() { ["name"] = user, ["password"] = password });

    /// <summary>Gives a user read and write access to <c>/service/</c>.</summary>
    public Task GrantAsync(EtcdServer member, string user) =>
        PostAsync(member, "/v3/auth/user/grant", new() { ["user"] = user, ["role"] = Role });

    /// <summary>Changes a password, which immediately invalidates the user's tokens.</summary>
    public Task ChangePasswordAsync(EtcdServer member, string user, string password) =>
        PostAsync(member, "/v3/auth/user/changepw", new() { ["name"] = user, ["password"] = password });

    public void Dispose() => _http.Dispose();

    /// <summary>
    /// Parses one entry of a range response. The gateway omits empty fields and writes 64-bit numbers as strings.
    /// </summary>
    private static KeyValuePair<string, StoredValue> Stored(JsonObject kv) =>
        new(
            Plain(kv, "key"),
            new StoredValue(
                Plain(kv, "value"),
                Number(kv, "create_revision"),
                Number(kv, "mod_revision"),
                Number(kv, "lease")
            )
        );

    private static string Plain(JsonObject document, string field) =>
        Encoding.UTF8.GetString(Convert.FromBase64String((string?)document[field] ?? ""));

    private static JsonObject Named(long lease) => new() { ["ID"] = lease.ToString(CultureInfo.InvariantCulture) };

    private static string Base64(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));

    private static long Number(JsonObject document, string field) =>
        long.Parse((string?)document[field] ?? "0", CultureInfo.InvariantCulture);

    private async Task<JsonObject> PostAsync(EtcdServer member, string path, JsonObject body)
    {
        string? token = null;
        if (_wantsLogin)
        {
            var login = new JsonObject { ["name"] = Administrator, ["password"] = AdministratorPassword };
            token = (string?)(await PostAsync(member, "/v3/auth/authenticate", login, token: null))["token"];
        }

        return await PostAsync(member, path, body, token);
    }

    private async Task<JsonObject> PostAsync(EtcdServer member, string path, JsonObject body, string? token)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(member.ClientUrl + path))
        {
            Content = new StringContent(body.ToJsonString(), Encoding.UTF8, "application/json"),
        };
        if (token is not null)
        {
            request.Headers.TryAddWithoutValidation("Authorization", token);
        }

        using var response = await _http.SendAsync(request);
        response.EnsureSuccessStatusCode();
        return JsonNode.Parse(await response.Content.ReadAsStringAsync())!.AsObject();
    }
}

/// <summary>The value and the metadata of an etcd key.</summary>
/// <param name="ModRevision">The revision of etcd at which the key was last written.</param>
/// <param name="Lease">The id of the lease to which the key is attached, or 0 if there is none.</param>
public sealed record StoredValue(string Value, long CreateRevision, long ModRevision, long Lease);
