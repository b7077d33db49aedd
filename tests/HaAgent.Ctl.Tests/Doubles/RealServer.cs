using System.Globalization;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.Ctl.Tests.Doubles;

/// <summary>
/// A PostgreSQL server shared by the tests of one class. TCP connections require the password of <c>postgres</c>.
/// </summary>
public sealed class RealServer : SharedServer<ChildProcess>, IAsyncLifetime
{
    public const string Password = "secret";
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(90);

    private readonly TempFolder _folder = TempFolder.Create("ctl");

    public int Port { get; } = Ports.Lease();

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        _folder.Dispose();
        Ports.Release(Port);
    }

    public Task WaitUntilReadyAsync()
    {
        Assert.False(Value.HasExited, "PostgreSQL has exited.");
        return Eventually.HoldsAsync("PostgreSQL accepts connections", Soon, IsReadyAsync);
    }

    protected override async Task<ChildProcess> StartAsync()
    {
        var passwordFile = _folder.File("password");
        await File.WriteAllTextAsync(passwordFile, Password);
        var initdb = await Command.RunAsync(
            Program("initdb"),
            [
                "--pgdata",
                _folder.File("data"),
                "--username",
                "postgres",
                "--auth-local",
                "trust",
                "--auth-host",
                "scram-sha-256",
                "--pwfile",
                passwordFile,
                "--no-sync",
                "--encoding",
                "UTF8",
                "--locale",
                "C",
            ],
            Soon,
            unprivileged: true
        );
        initdb.OrThrow();
        var port = Port.ToString(CultureInfo.InvariantCulture);
        return ChildProcess.Start(
            new(
                Program("postgres"),
                [
                    "-D",
                    _folder.File("data"),
                    "-p",
                    port,
                    "-k",
                    _folder.Path,
                    "-c",
                    "listen_addresses=127.0.0.1",
                    "-c",
                    "fsync=off",
                    "-c",
                    "shared_buffers=16MB",
                ]
            )
            {
                LogFile = _folder.File("log"),
            }
        );
    }

    private async Task<bool> IsReadyAsync() =>
        (
            await Command.RunAsync(
                Program("pg_isready"),
                ["-h", "127.0.0.1", "-p", Port.ToString(CultureInfo.InvariantCulture)],
                Soon
            )
        ).ExitCode == 0;

    private static string Program(string name) => Path.Combine(PostgresInstallation.BinDirectory, name);
}
