using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Testing.Dcs;

namespace HaAgent.Testing.Etcd;

/// <summary>
/// A client for etcd's JSON gateway, with which tests inspect etcd independently of the agent's client. TLS is not
/// supported.
/// </summary>
internal sealed class EtcdGateway : IDisposable
{
    private const string Administrator = "root"; // etcd requires a user with this name
    private const string AdministratorPassword = "test-root-password";

    private const string Role = "agents";

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false })
    {
        Timeout = TimeSpan.FromSeconds(15),
    };

    private bool _isAuthEnabled;

    /// <summary>Reads keys and values linearizably.</summary>
    /// <param name="end">The exclusive end of the key range, or null to read only <paramref name="key"/>.</param>
    public async Task<IReadOnlyList<KeyValuePair<string, DcsTestValue>>> RangeAsync(
        EtcdServer member,
        string key,
        string? end = null
    )
    {
        var request = new JsonObject { ["key"] = ToBase64(key) };
        if (end is not null)
        {
            request["range_end"] = ToBase64(end);
        }

        var response = await PostAsync(member, "/v3/kv/range", request);
        return response["kvs"] is JsonArray entries ? [.. entries.Select(kv => ParseKeyValue(kv!.AsObject()))] : [];
    }

    /// <summary>Writes a key without a lease.</summary>
    public Task WriteAsync(EtcdServer member, string key, string value) =>
        PostAsync(member, "/v3/kv/put", new() { ["key"] = ToBase64(key), ["value"] = ToBase64(value) });

    /// <summary>
    /// Returns the remaining TTL in whole seconds, or a negative value if the lease no longer exists.
    /// </summary>
    public async Task<TimeSpan> GetRemainingTtlAsync(EtcdServer member, string? lease) =>
        TimeSpan.FromSeconds(
            ParseNumber(await PostAsync(member, "/v3/lease/timetolive", BuildLeaseRequest(lease)), "TTL")
        );

    public Task RevokeLeaseAsync(EtcdServer member, string? lease) =>
        PostAsync(member, "/v3/lease/revoke", BuildLeaseRequest(lease));

    public async Task<bool> IsLeaderAsync(EtcdServer member)
    {
        var status = await PostAsync(member, "/v3/maintenance/status", []);
        return (string?)status["leader"] == (string?)status["header"]?["member_id"];
    }

    /// <summary>Returns the revision of etcd, which increases with every change to any key.</summary>
    public async Task<long> GetRevisionAsync(EtcdServer member)
    {
        var response = await PostAsync(member, "/v3/kv/range", new() { ["key"] = ToBase64("/") });
        return ParseNumber(response["header"]!.AsObject(), "revision"); // every response has a header
    }

    /// <summary>Enables authentication and creates a user with read and write access to <c>/service/</c>.</summary>
    public async Task EnableAuthAsync(EtcdServer member, string user, string password)
    {
        (string Path, JsonObject Request)[] steps =
        [
            ("user/add", new() { ["name"] = Administrator, ["password"] = AdministratorPassword }),
            ("role/add", new() { ["name"] = Administrator }),
            ("user/grant", new() { ["user"] = Administrator, ["role"] = Administrator }),
            ("user/add", new() { ["name"] = user, ["password"] = password }),
            ("role/add", new() { ["name"] = Role }),
            ("role/grant", new() { ["name"] = Role, ["perm"] = CreatePermission("READWRITE") }),
            ("user/grant", new() { ["user"] = user, ["role"] = Role }),
            ("enable", []),
        ];
        foreach (var (path, request) in steps)
        {
            await PostAsync(member, "/v3/auth/" + path, request);
        }

        _isAuthEnabled = true;
    }

    /// <summary>Creates a user without permissions.</summary>
    public Task AddUserAsync(EtcdServer member, string user, string password) =>
        PostAsync(member, "/v3/auth/user/add", new() { ["name"] = user, ["password"] = password });

    /// <summary>Gives a user read and write access to <c>/service/</c>.</summary>
    public Task GrantAccessAsync(EtcdServer member, string user) =>
        PostAsync(member, "/v3/auth/user/grant", new() { ["user"] = user, ["role"] = Role });

    /// <summary>Creates a user with read access to <c>/service/</c>, and a role of the same name.</summary>
    public async Task AddReadOnlyUserAsync(EtcdServer member, string user, string password)
    {
        await AddUserAsync(member, user, password);
        await PostAsync(member, "/v3/auth/role/add", new() { ["name"] = user });
        await PostAsync(member, "/v3/auth/role/grant", new() { ["name"] = user, ["perm"] = CreatePermission("READ") });
        await PostAsync(member, "/v3/auth/user/grant", new() { ["user"] = user, ["role"] = user });
    }

    /// <summary>Changes a password, which immediately invalidates the user's tokens.</summary>
    public Task ChangePasswordAsync(EtcdServer member, string user, string password) =>
        PostAsync(member, "/v3/auth/user/changepw", new() { ["name"] = user, ["password"] = password });

    public void Dispose() => _http.Dispose();

    private static JsonObject CreatePermission(string type) =>
        new()
        {
            ["key"] = ToBase64("/service/"),
            ["range_end"] = ToBase64("/service0"),
            ["permType"] = type,
        };

    /// <summary>
    /// Parses one entry of a range response. The gateway omits empty fields and writes 64-bit numbers as strings.
    /// </summary>
    private static KeyValuePair<string, DcsTestValue> ParseKeyValue(JsonObject kv) =>
        new(
            DecodeText(kv, "key"),
            new DcsTestValue(
                DecodeText(kv, "value"),
                ParseNumber(kv, "create_revision"),
                ParseNumber(kv, "mod_revision"),
                (string?)kv["lease"]
            )
        );

    private static string DecodeText(JsonObject document, string field) =>
        Encoding.UTF8.GetString(Convert.FromBase64String((string?)document[field] ?? ""));

    private static JsonObject BuildLeaseRequest(string? lease) => new() { ["ID"] = lease ?? "0" };

    private static string ToBase64(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));

    private static long ParseNumber(JsonObject document, string field) =>
        long.Parse((string?)document[field] ?? "0", CultureInfo.InvariantCulture);

    private async Task<JsonObject> PostAsync(EtcdServer member, string path, JsonObject body)
    {
        string? token = null;
        if (_isAuthEnabled)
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
