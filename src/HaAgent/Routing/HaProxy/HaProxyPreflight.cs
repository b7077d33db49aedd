using System.Net.Sockets;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;

namespace HaAgent.Routing.HaProxy;

/// <summary>The part of <c>--validate-config</c> that tries the admin sockets and the agent check's port.</summary>
internal static class HaProxyPreflight
{
    /// <summary>Returns warnings. They are not errors, because the agent runs without HAProxy.</summary>
    /// <param name="ignoreListenPort">Whether a port that is in use is accepted (the <c>-i</c> option).</param>
    public static async Task<IEnumerable<string>> GetWarningsAsync(
        HaProxyOptions options,
        LocalConfiguration local,
        bool ignoreListenPort,
        CancellationToken cancellationToken
    )
    {
        var self = new Member
        {
            Name = local.Name,
            ConnUrl = "postgres://" + GetText(local, "postgresql", "connect_address"),
            ApiUrl = "http://" + GetText(local, "restapi", "connect_address"),
        };
        var checks = options.Sockets.Select(socket =>
            CheckSocketAsync(new RuntimeApiClient(socket, TimeProvider.System), options, self, cancellationToken)
        );
        var warnings = (await Task.WhenAll(checks)).SelectMany(lines => lines);
        var listen = ValueParsers.ParseHostAndPort(GetText(local, "restapi", "listen"), defaultPort: 0);
        return options.AgentCheckPort is { } port && listen is var (host, _) && !ignoreListenPort
            ? warnings.Concat(await CheckPortAsync(host, port, cancellationToken))
            : warnings;
    }

    private static string? GetText(LocalConfiguration local, string section, string key) =>
        ValueParsers.GetText((local.Root[section] as JsonObject)?[key]);

    private static async Task<IEnumerable<string>> CheckSocketAsync(
        RuntimeApiClient client,
        HaProxyOptions options,
        Member self,
        CancellationToken cancellationToken
    )
    {
        IEnumerable<string> problems;
        try
        {
            var servers = await client.GetServersAsync(options.Backends, cancellationToken);
            problems = RuntimeApiClient.FindProblems(servers, options.Backends, self);
        }
        catch (IOException e)
        {
            problems = [e.Message];
        }

        return problems.Select(problem => $"haagent.haproxy.sockets = '{client.Address}': {problem}.");
    }

    private static async Task<string[]> CheckPortAsync(string host, int port, CancellationToken cancellationToken)
    {
        try
        {
            foreach (var socket in await AgentCheckListener.BindAsync(host, port, cancellationToken))
            {
                socket.Dispose();
            }

            return [];
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            return [$"haagent.haproxy.agent_check_port = '{port}': the agent cannot listen there ({e.Message})."];
        }
    }
}
