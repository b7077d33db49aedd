using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Yaml;
using HaAgent.Features.Routing.HaProxy;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Runtime.Status;
using HaAgent.Shared.Agents;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using Microsoft.Extensions.Logging;

namespace HaAgent.Features.Tests.Routing.HaProxy;

/// <summary>Tests the push with a real HAProxy, whose own checks always fail.</summary>
[Quick]
public sealed class HaProxyRouterTests : IAsyncDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly HaProxyInstance _haproxy = new();
    private readonly StatusCache _status = new();
    private readonly CapturedLog _log = new();
    private readonly StoppedClock _clock = new(); // A pending push must not expire during a stall.
    private readonly HaProxyRouter _router;

    public HaProxyRouterTests() =>
        _router = new HaProxyRouter(
            new NodeIdentity(NodeStatusBuilder.Self, "demo", "postgres://[::1]:1/postgres", ""),
            _status,
            _ => { },
            _clock,
            _log
        );

    private static CancellationToken TestToken => TestContext.Current.CancellationToken;

    private NodeStatus Primary => NodeStatusBuilder.Primary(_clock);

    public async ValueTask DisposeAsync()
    {
        await _router.DisposeAsync();
        await _haproxy.DisposeAsync();
        Assert.Empty(_log.Exceptions);
    }

    [Fact]
    public async Task NewPrimaryDisplacesOtherServers_ButKeepsTheOperatorsStates()
    {
        await StartAsync("own [0::1]:1 check", "lost 127.0.0.2:1 check", "off 127.0.0.3:1 check", "free 127.0.0.4:1");
        await _haproxy.SendAsync(
            "set server w/lost health up; set server w/off state maint; set server w/own state drain"
        );
        Apply($"{{sockets: ['{_haproxy.SocketPath}'], backends: {{w: /primary}}}}");

        _status.Publish(Primary);

        await _haproxy.WaitUntilUpAsync("w", "free");
        var states = await _haproxy.GetColumnAsync("w");
        Assert.Equal(("DRAIN", "DOWN", "MAINT"), (states["own"], states["lost"], states["off"]));
    }

    [Fact]
    public async Task RepeatsAPushForSomeTime_AndThenLeavesTheServerToTheChecks()
    {
        await StartAsync("n1 127.0.0.1:1 check inter 50ms fall 1");
        Apply($"{{sockets: ['{_haproxy.AdminAddress}'], backends: {{w: /primary}}}}");

        _status.Publish(Primary);

        await Eventually.HoldsAsync("the push is repeated", Timeout, () => CountPushes() >= 2, TestToken);
        _clock.Advance(2 * PushSchedule.RepeatPeriod);
        await Eventually.HoldsAsync(
            "the pushes have ended",
            Timeout,
            async () =>
            {
                var before = CountPushes();
                _status.Publish(Primary);
                await Task.Delay(TimeSpan.FromMilliseconds(500), TestToken);
                return CountPushes() == before;
            },
            TestToken
        );
        await _haproxy.WaitUntilUpAsync("w");
    }

    [Fact]
    public async Task PushesAnotherLeader_WhileAnotherHaProxyHangs()
    {
        using var hung = new TcpListener(IPAddress.Loopback, 0);
        hung.Start();
        await StartAsync("n1 127.0.0.1:1 check", "n2 127.0.0.2:1 check");
        var other = new Member { Name = NodeStatusBuilder.Other, State = PostgresState.Running };
        _status.Publish(Primary.WithCluster(cluster => cluster with { Members = [other] }));
        Apply($"{{sockets: ['{hung.LocalEndpoint}', '{_haproxy.AdminAddress}'], backends: {{w: /}}}}");
        await _haproxy.WaitUntilUpAsync("w", "n1");

        var promoted = other with { Role = PostgresRole.Primary };
        var replica = NodeStatusBuilder.Replica(_clock);
        _status.Publish(replica.WithCluster(cluster => cluster with { Members = [promoted] }));

        await _haproxy.WaitUntilUpAsync("w", "n2");
        await WaitForLogAsync(
            LogLevel.Warning,
            $"{hung.LocalEndpoint}, so it follows only its own checks: there was no response"
        );
    }

    [Fact]
    public async Task NamesEachMistakeInTheLog()
    {
        var restricted = _haproxy.SocketPath + "2";
        await _haproxy.StartAsync(
            $"""
            {_haproxy.GlobalSection}
            global
                stats socket '{restricted}'
            backend unchecked
                server n1 127.0.0.1:1
            backend foreign
                server x 127.0.0.1:1 check
            listen web
                mode http
                bind 127.0.0.1:{_haproxy.ReadPort}
            """
        );
        Apply(
            $$"""
            sockets: ['{{_haproxy.SocketPath}}', '{{restricted}}', /nonexistent, 'localhost:{{_haproxy.ReadPort}}']
            backends: {unchecked: /primary, foreign: /primary, missing: /replica}
            """
        );

        await WaitForLogAsync(LogLevel.Warning, "the server unchecked/n1 has no active health check");
        await WaitForLogAsync(LogLevel.Warning, "the backend foreign has no server with this member's address");
        await WaitForLogAsync(LogLevel.Warning, "there is no backend missing");
        await WaitForLogAsync(LogLevel.Warning, "the socket has the level operator");
        await WaitForLogAsync(LogLevel.Warning, "the socket does not exist");
        await WaitForLogAsync(LogLevel.Warning, "it responded with \"HTTP/1.1 400");
    }

    private int CountPushes() => Count("Marked the server w/n1 up");

    private int Count(string text) =>
        _log.GetLines(LogLevel.Information).Count(line => line.Contains(text, StringComparison.Ordinal));

    private Task<TimeSpan> WaitForLogAsync(LogLevel level, string text) =>
        Eventually.HoldsAsync(
            $"the log contains: {text}",
            Timeout,
            () => _log.GetLines(level).Any(line => line.Contains(text, StringComparison.Ordinal)),
            TestToken
        );

    private async Task StartAsync(params string[] servers)
    {
        var lines = servers.Select(server => $"    server {server}\n");
        await _haproxy.StartAsync(
            $"{_haproxy.GlobalSection}backend w\n    default-server inter 1h\n{string.Concat(lines)}"
        );
        var withoutCheck = servers.Where(server => !server.Contains("check", StringComparison.Ordinal));
        await _haproxy.WaitUntilUpAsync("w", withoutCheck.Select(server => server.Split(' ')[0]));
    }

    private void Apply(string section)
    {
        var root = new JsonObject
        {
            ["restapi"] = new JsonObject { ["listen"] = "127.0.0.1:8008" },
            ["haagent"] = new JsonObject { ["haproxy"] = Yaml11.Parse(section, "test") },
        };
        _router.Apply(HaProxyOptions.Read(root), RestApiOptions.Read(root));
    }
}
