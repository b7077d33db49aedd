using System.Net.Sockets;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Examples;

/// <summary>Relays TCP connections from the test process into the network of a deployment.</summary>
/// <remarks>
/// All examples use the same addresses, so the machine itself has no route to them. The gateway is a network namespace
/// with an address in both networks.
/// </remarks>
internal sealed class ClientGateway(TestHost host, string directory) : IAsyncDisposable
{
    private const string AddressInDeployment = "10.0.0.200/24";
    private const int FirstPort = 10_000;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly List<ChildProcess> _relays = [];

    public async Task ConnectAsync()
    {
        string[] arguments = ["-n", host.Namespace, "address", "add", AddressInDeployment, "dev", "eth0"];
        (await CommandRunner.RunAsync(InstalledPrograms.Ip, arguments, Timeout)).EnsureSuccess();
    }

    /// <summary>Starts a relay to <c>ADDRESS:PORT</c>, and returns where the test process reaches it.</summary>
    public async Task<(string Address, int Port)> OpenAsync(string target)
    {
        var port = FirstPort + _relays.Count;
        var configuration = Path.Join(directory, $"relay-{port}.cfg");
        await File.WriteAllTextAsync(
            configuration,
            $"""
            global
                maxconn 100
                nbthread 1
            listen relay
                bind {host.Address}:{port}
                retries 0
                timeout connect 2s
                timeout client 1m
                timeout server 1m
                server target {target}

            """
        );
        _relays.Add(
            ChildProcess.Start(
                new ChildProcessSpec(InstalledPrograms.HaProxy, ["-db", "-f", configuration])
                {
                    LogFile = Path.Join(directory, "relays.log"),
                    Host = host,
                    Unprivileged = false,
                }
            )
        );
        await Eventually.HoldsAsync($"the relay to {target} listens", Timeout, async () =>
        {
            using var client = new TcpClient();
            await client.ConnectAsync(host.Address, port);
            return true;
        });
        return (host.Address, port);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var relay in _relays)
        {
            await relay.DisposeAsync();
        }
    }
}
