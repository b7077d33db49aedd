using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Processes;

namespace HaAgent.Testing.Consul;

/// <summary>A real Consul cluster of one or three servers, and any number of client agents, on free ports.</summary>
public sealed class ConsulServers : DcsServers
{
    /// <summary>The ACL rules that the members of a cluster in the namespace <c>/service/</c> need.</summary>
    public const string MemberRules = """
        key_prefix "service/" { policy = "write" }
        session_prefix "" { policy = "write" }
        service_prefix "" { policy = "write" }
        """;

    private readonly ConsulSetup _setup;
    private readonly TempDirectory? _ownedDirectory;
    private readonly Dictionary<string, ConsulServer> _clients = [];

    private ConsulServers(ConsulSetup setup)
    {
        _setup = setup;
        _ownedDirectory = setup.RootDirectory is null ? TempDirectory.Create("consul") : null;
        Members =
        [
            .. Enumerable
                .Range(0, setup.Servers)
                .Select(i => CreateAgent($"consul{i}", isServer: true, Ports.Lease(i == 0 ? setup.FirstPort : null))),
        ];
    }

    /// <summary>The servers, without the client agents.</summary>
    public override IReadOnlyList<ConsulServer> Members { get; }

    /// <summary>The client agents, by the name that was passed to <see cref="StartClientAsync"/>.</summary>
    public IReadOnlyDictionary<string, ConsulServer> Clients => _clients;

    public override TestDcsKind Kind => TestDcsKind.Consul;

    /// <summary>The HTTP API of a server that is neither stopped nor suspended.</summary>
    public ConsulAdminApi Api =>
        Members.FirstOrDefault(member => member.IsResponsive)?.Api
        ?? throw new InvalidOperationException("Every Consul server is stopped or suspended.");

    protected override IEnumerable<ConsulServer> Processes => _clients.Values.Concat(Members);

    /// <summary>Starts the servers and waits until they have a leader.</summary>
    public static async Task<ConsulServers> StartAsync(ConsulSetup? setup = null)
    {
        var servers = new ConsulServers(setup ?? new ConsulSetup());
        try
        {
            servers.StartAll();
            await servers.WaitUntilHealthyAsync();
            return servers;
        }
        catch
        {
            await servers.DisposeAsync();
            throw;
        }
    }

    /// <summary>Starts a client agent and waits until it has joined the cluster.</summary>
    /// <param name="name">The name of the database node that uses this agent.</param>
    /// <param name="host">The network namespace of the agent, or null for the address of the servers.</param>
    public async Task<ConsulServer> StartClientAsync(string name, TestHost? host = null)
    {
        var client = CreateAgent($"client{_clients.Count}", isServer: false, Ports.Lease(), host);
        _clients.Add(name, client);
        client.Start();
        await client.WaitUntilHealthyAsync();
        return client;
    }

    /// <remarks>A node without a client agent of its own uses the first server.</remarks>
    public override JsonObject BuildAgentSection(string nodeName) =>
        new() { ["consul"] = new JsonObject { ["url"] = _clients.GetValueOrDefault(nodeName, Members[0]).ClientUrl } };

    /// <summary>Creates an ACL token with a policy of its own.</summary>
    /// <param name="rules">The rules of the policy, in HCL.</param>
    public async Task<ConsulTestToken> CreateTokenAsync(string rules = MemberRules)
    {
        var name = $"policy-{Guid.NewGuid():N}";
        await Api.PutAsync("acl/policy", new JsonObject { ["Name"] = name, ["Rules"] = rules }.ToJsonString());
        var request = new JsonObject { ["Policies"] = new JsonArray(new JsonObject { ["Name"] = name }) };
        var token = (await Api.PutAsync("acl/token", request.ToJsonString()))!;
        return new ConsulTestToken((string)token["AccessorID"]!, (string)token["SecretID"]!);
    }

    public Task RevokeTokenAsync(ConsulTestToken token) => Api.DeleteAsync($"acl/token/{token.AccessorId}");

    public override async Task SaveSnapshotAsync(string file)
    {
        using var response = await Api.SendAsync(HttpMethod.Get, "snapshot", []);
        await File.WriteAllBytesAsync(file, await response.Content.ReadAsByteArrayAsync());
    }

    /// <remarks>As with <c>consul snapshot restore</c>, the servers keep running.</remarks>
    public override async Task RestoreSnapshotAsync(string file)
    {
        using var response = await Api.SendAsync(HttpMethod.Put, "snapshot", await File.ReadAllBytesAsync(file));
        await WaitUntilHealthyAsync();
    }

    public override async Task<DcsServer> GetLeaderAsync()
    {
        var address = (string?)await Api.GetAsync("status/leader");
        return Members.FirstOrDefault(member => member.RaftAddress == address)
            ?? throw new InvalidOperationException("No Consul server is the Raft leader.");
    }

    public override async Task<DcsTestValue?> ReadAsync(string key) =>
        await Api.GetAsync($"{GetPath(key)}?consistent") is JsonArray and [{ } entry] ? ParseEntry(entry) : null;

    public override async Task<IReadOnlyDictionary<string, DcsTestValue>> ReadAllAsync(string prefix)
    {
        var entries = await Api.GetAsync($"{GetPath(prefix)}?consistent&recurse") as JsonArray ?? [];
        return entries.ToDictionary(entry => $"/{(string?)entry!["Key"]}", entry => ParseEntry(entry!));
    }

    public override Task WriteAsync(string key, string value) => Api.PutAsync(GetPath(key), value);

    public Task DeleteAsync(string key) => Api.DeleteAsync(GetPath(key));

    public override Task<long> GetRevisionAsync() => Api.GetIndexAsync("kv/?consistent&keys");

    /// <remarks>
    /// Consul does not report this time, so it is computed from the last renewal in the logs of the agents. Consul
    /// expires a session after twice its TTL. The result is too low after a change of the Raft leader, which restarts
    /// the timers of all sessions.
    /// </remarks>
    public override async Task<TimeSpan> GetRemainingTtlAsync(DcsTestValue value)
    {
        if (await Api.GetAsync($"session/info/{value.Lease}?consistent") is not (JsonArray and [{ } session]))
        {
            return TimeSpan.FromSeconds(-1);
        }

        var requests = Processes.SelectMany(agent => agent.ReadRequests()).ToList();
        var renewedAt = FindLast(requests, $"/v1/session/renew/{value.Lease}")
            ?? FindLast(requests, "/v1/session/create");
        var elapsed = (TimeProvider.System.GetUtcNow() - renewedAt) ?? TimeSpan.Zero;
        var remaining = (2 * ParseDuration((string)session["TTL"]!)) - elapsed;
        return TimeSpan.FromSeconds(Math.Max(0, (int)remaining.TotalSeconds));
    }

    public override Task RevokeLeaseAsync(DcsTestValue value) => Api.PutAsync($"session/destroy/{value.Lease}");

    public override async ValueTask DisposeAsync()
    {
        foreach (var agent in Processes)
        {
            await agent.DisposeAsync();
        }

        _ownedDirectory?.Dispose();
    }

    private static DateTimeOffset? FindLast(IEnumerable<LoggedConsulRequest> requests, string path) =>
        requests
            .Where(request => request.Url.StartsWith(path, StringComparison.Ordinal))
            .Max(request => (DateTimeOffset?)request.FinishedAt);

    /// <summary>Parses a duration such as <c>15s</c>, <c>12.5s</c> or <c>12500ms</c>.</summary>
    private static TimeSpan ParseDuration(string text) =>
        text.EndsWith("ms", StringComparison.Ordinal)
            ? TimeSpan.FromMilliseconds(double.Parse(text[..^2], CultureInfo.InvariantCulture))
            : TimeSpan.FromSeconds(double.Parse(text[..^1], CultureInfo.InvariantCulture));

    private static string GetPath(string key) =>
        "kv/" + string.Join('/', key.TrimStart('/').Split('/').Select(Uri.EscapeDataString));

    private static DcsTestValue ParseEntry(JsonNode entry) =>
        new(
            Encoding.UTF8.GetString(Convert.FromBase64String((string?)entry["Value"] ?? "")),
            (long)entry["CreateIndex"]!,
            (long)entry["ModifyIndex"]!,
            (string?)entry["Session"]
        );

    private ConsulServer CreateAgent(string name, bool isServer, int clientPort, TestHost? host = null) =>
        new(
            _setup,
            new ConsulPlacement(name, isServer, host?.Address ?? _setup.Address, clientPort, host),
            TempDirectory.CreateIn(_setup.RootDirectory ?? _ownedDirectory!.Path, name),
            // A wiped server must join the clients, because they would look for it only every 30 seconds.
            () => (isServer ? Processes : Members).Select(agent => agent.GossipAddress)
        );
}

/// <summary>An ACL token.</summary>
/// <param name="AccessorId">The public identifier, by which the token is revoked.</param>
/// <param name="Secret">The value of the setting <c>consul.token</c>.</param>
public sealed record ConsulTestToken(string AccessorId, string Secret);
