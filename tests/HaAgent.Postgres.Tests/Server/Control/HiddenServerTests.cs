using System.Diagnostics;
using HaAgent.Model.Server;
using HaAgent.Postgres.Server.Control;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.Postgres.Tests.Server.Control;

/// <summary>Tests a server that shows only in its lock file and its Unix socket, like one in a container.</summary>
public sealed class HiddenServerTests : IAsyncLifetime
{
    private TestServer _node = null!;
    private Process? _hidden;

    private string PidFile => Path.Combine(_node.Options.DataDirectory, PostmasterPidFile.Name);

    private string SocketFile => Path.Combine(_node.RootDirectory, $".s.PGSQL.{_node.Options.Port}");

    public async ValueTask InitializeAsync() => _node = await TestServer.StartPrimaryAsync();

    public async ValueTask DisposeAsync()
    {
        _hidden?.Kill(entireProcessTree: true);
        _hidden?.Dispose();
        await _node.DisposeAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task RemainsUnknown_WhenItsFileIsDeleted(bool isLockFile)
    {
        await StartHiddenAsync();
        Assert.IsType<ServerProcess.Unknown>(await PollAsync());

        File.Delete(isLockFile ? PidFile : SocketFile);

        Assert.IsType<ServerProcess.Unknown>(await PollAsync());
    }

    [Theory]
    [InlineData("")]
    [InlineData("224.0.0.1")] // TCP reports a multicast address as unreachable.
    public async Task IsStopped_WhenItDiesWithItsSocketFile(string listenAddress)
    {
        var hidden = await StartHiddenAsync();
        var lines = await File.ReadAllLinesAsync(PidFile, TestServer.Cancellation);
        lines[5] = listenAddress;
        await File.WriteAllLinesAsync(PidFile, lines, TestServer.Cancellation);
        Assert.IsType<ServerProcess.Unknown>(await PollAsync());

        File.Delete(SocketFile);
        hidden.Kill(entireProcessTree: true);

        await WaitUntilStoppedAsync();
        await _node.StartAsync(asPrimary: true);
    }

    [Fact]
    public async Task IsUnknown_WhenTheFirstProbeTimesOut()
    {
        var hidden = await StartHiddenAsync();
        LinuxProcesses.Suspend([hidden.Id]);

        await _node.RestartAgentAsync();

        Assert.IsType<ServerProcess.Unknown>(_node.Server.Latest.Process);
        hidden.Kill(entireProcessTree: true);
        await WaitUntilStoppedAsync();
    }

    [Fact]
    public async Task KeepsData_BeforeAnyPollHasFoundTheServer()
    {
        await StartHiddenAsync();

        var result = await _node.Server.DiscardDataDirectoryAsync(DiscardReason.Requested, TestServer.Cancellation);

        Assert.Contains("a server is running", result.Detail, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("trust")]
    [InlineData("reject")]
    public async Task StartsNoSecondServer_BeforeAnyPollHasFoundTheFirst(string authentication)
    {
        var hba = Path.Combine(_node.Options.DataDirectory, "pg_hba.conf");
        await File.WriteAllTextAsync(hba, $"local all all {authentication}", TestServer.Cancellation);
        var hidden = await StartHiddenAsync();

        var result = await _node.Server.StartAsync(
            new(true, null),
            TestServer.DeadlineIn(30),
            TestServer.WaitTimeout,
            TestServer.Cancellation
        );

        Assert.Matches("cannot find its processes|is in use, possibly", result.Detail);
        Assert.Equal(hidden.Id, PostmasterPidFile.TryRead(_node.Options.DataDirectory)?.Pid);
    }

    /// <summary>The name of the executable hides the processes, and the IPC namespace hides the segment.</summary>
    private async Task<Process> StartHiddenAsync()
    {
        var unshare = await CommandRunner.RunAsync("unshare", ["-Uci", "true"], TestServer.WaitTimeout);
        Assert.SkipUnless(unshare.ExitCode == 0, "This user cannot create namespaces.");
        await _node.StopAsync();
        await PollAsync();
        var original = Path.Combine(PostgresInstallation.BinDirectory, "postgres");
        var program = PostgresInstallation.CopyServer(_node.RootDirectory, "hidden");
        var data = _node.Options.DataDirectory;
        const string Script = """exec -a "$0" "$1" -D "$2" -h '' &>/dev/null""";
        _hidden = Process.Start("unshare", ["-Uci", "bash", "-c", Script, original, program, data]);
        await Eventually.HoldsAsync("the server is ready", TestServer.WaitTimeout, () =>
            PostmasterPidFile.TryRead(data) is { Status: PostmasterStatus.Ready }
        );
        return _hidden;
    }

    private async Task WaitUntilStoppedAsync() =>
        await Eventually.HoldsAsync("the server counts as stopped", TestServer.WaitTimeout, async () =>
            await PollAsync() is ServerProcess.None
        );

    private async Task<ServerProcess> PollAsync()
    {
        await _node.Server.ReadDirectoryAsync();
        return _node.Server.Latest.Process;
    }
}
