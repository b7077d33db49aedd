using System.Collections.Immutable;
using System.Net;
using HaAgent.Dcs.Etcd.Discovery;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.Dcs.Tests.Support;

/// <summary>A real name server (dnsmasq) for the domain <c>example.test</c>.</summary>
internal sealed class TestDomain : IAsyncDisposable
{
    private readonly TempDirectory _directory = TempDirectory.Create("dns");
    private readonly int _port = Ports.Lease();
    private ChildProcess? _process;

    public ImmutableArray<IPEndPoint> NameServers => [new(IPAddress.Loopback, _port)];

    /// <summary>Starts or restarts the name server.</summary>
    /// <param name="records">
    /// SRV records in the form <c>NAME TARGET PORT</c>, such as <c>_etcd-client._tcp localhost 2379</c>.
    /// </param>
    public async Task ServeAsync(params string[] records)
    {
        await StopAsync();
        string[] recordOptions =
        [
            .. records.Select(record => record.Split(' ')).Select(r => $"--srv-host={r[0]}.example.test,{r[1]},{r[2]}"),
        ];
        _process = ChildProcess.Start(
            new ChildProcessSpec(
                InstalledPrograms.Dnsmasq,
                [
                    "--keep-in-foreground",
                    "--conf-file=/dev/null",
                    "--no-resolv",
                    "--no-hosts",
                    "--local=/test/",
                    "--listen-address=127.0.0.1",
                    "--bind-interfaces",
                    "--pid-file=",
                    $"--user={ServiceUser.Name}",
                    $"--port={_port}",
                    .. recordOptions,
                ]
            )
            {
                LogFile = Path.Combine(_directory.Path, "dnsmasq.log"),
                WorkingDirectory = _directory.Path,
            }
        );
        var dns = new SrvResolver(NameServers);
        await Eventually.HoldsAsync(
            "the name server to respond",
            EtcdTestAgent.WaitTimeout,
            async () =>
            {
                try
                {
                    return (await dns.ResolveAsync("_nothing._tcp.example.test", EtcdTestAgent.Cancellation)).IsEmpty;
                }
                catch (IOException)
                {
                    return false;
                }
            },
            EtcdTestAgent.Cancellation
        );
    }

    public async Task StopAsync()
    {
        if (_process is { } process)
        {
            _process = null;
            await process.DisposeAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        Ports.Release(_port);
        _directory.Dispose();
    }
}
