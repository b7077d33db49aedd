using System.Diagnostics;
using System.Globalization;
using HaAgent.Model.Server;
using HaAgent.Platform.Linux;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Processes;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.Postgres.Tests.Server.Control;

/// <summary>Tests that a failed reading is never taken for a stopped server or a missing file.</summary>
public class FailedReadingTests
{
    [Theory]
    [InlineData("deleted file")]
    [InlineData("empty file")]
    [InlineData("unreadable file")]
    [InlineData("removed segment")]
    public async Task AdoptsAndKillsNonDumpableServer_WhenOtherEvidenceIsDamaged(string damage)
    {
        await using var a = await TestServer.StartPrimaryAsync();
        var pid = await RestartNonDumpableAsync(a);
        var pidFile = GetPidFile(a);
        switch (damage)
        {
            case "deleted file":
                File.Delete(pidFile);
                break;
            case "empty file":
                await File.WriteAllTextAsync(pidFile, "", TestServer.Cancellation);
                break;
            case "unreadable file":
                File.SetUnixFileMode(pidFile, UnixFileMode.None);
                break;
            default:
                var id = int.Parse(File.ReadLines(pidFile).ElementAt(6).Split(' ')[^1], CultureInfo.InvariantCulture);
                Assert.Equal(0, Libc.shmctl(id, Libc.IPC_RMID, out _));
                break;
        }

        await a.RestartAgentAsync();

        Assert.Equal(pid, a.Pid);
        await WaitForAdoptionAsync(a);
        var backends = SuspendBackends(pid);
        a.Server.Kill();
        await WaitForExitAsync(a, backends);
    }

    [Fact]
    public async Task KillsOrphansAndStartsAgain_WhenAnotherNonDumpableServerHasThePid()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var other = await TestServer.StartPrimaryAsync("other");
        var pid = await RestartNonDumpableAsync(a);
        var otherPid = await RestartNonDumpableAsync(other);
        await using var source = other.CreateDataSource();
        await using var session = await source.OpenConnectionAsync(TestServer.Cancellation);
        var backends = SuspendBackends(pid);

        LinuxProcesses.Send(pid, Signal.Kill);

        await WaitForExitAsync(a, backends);
        string[] lines = [$"{otherPid}", .. File.ReadLines(GetPidFile(a)).Skip(1)];
        await a.RestartAgentAsync(() => File.WriteAllLinesAsync(GetPidFile(a), lines, TestServer.Cancellation));
        Assert.IsType<ServerProcess.None>(a.Server.Latest.Process);
        a.Server.Kill();
        await a.StartAsync(asPrimary: true);
        Assert.True(LinuxProcesses.IsAlive(session.ProcessID));
    }

    [Theory]
    [InlineData("-Ucpf")]
    [InlineData("-Ucpfi")]
    public async Task AdoptsServer_InNestedPidNamespace(string namespaces)
    {
        var unshare = await CommandRunner.RunAsync("unshare", [namespaces, "true"], TestServer.WaitTimeout);
        Assert.SkipUnless(unshare.ExitCode == 0, "This user cannot create namespaces.");
        await using var a = await TestServer.StartPrimaryAsync();

        await RestartAsync(a, "unshare", namespaces, Path.Combine(PostgresInstallation.BinDirectory, "postgres"));

        Assert.NotEqual(a.Pid, PostmasterPidFile.TryRead(a.Options.DataDirectory)!.Pid);
        await a.StopAsync();
    }

    [Theory]
    [InlineData("/standby.signal")]
    [InlineData("/backup_label")]
    [InlineData(".haagent-rewinding")]
    public async Task ReportsUnreadableDirectory_WhenFileCannotBeExamined(string suffix)
    {
        await using var a = await TestServer.StartPrimaryAsync();
        var path = a.Options.DataDirectory + suffix;

        File.CreateSymbolicLink(path, path); // Each lookup fails with ELOOP.

        Assert.IsType<DataDirectory.Unreadable>(await a.Server.ReadDirectoryAsync());
    }

    [Fact]
    public async Task DoesNotReportEmptyDirectory_WhenParentIsInaccessible()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        var mode = File.GetUnixFileMode(a.RootDirectory);

        File.SetUnixFileMode(a.RootDirectory, UnixFileMode.None);
        var directory = await a.Server.ReadDirectoryAsync();
        File.SetUnixFileMode(a.RootDirectory, mode);

        Assert.IsType<DataDirectory.Unreadable>(directory);
    }

    private static string GetPidFile(TestServer server) =>
        Path.Combine(server.Options.DataDirectory, PostmasterPidFile.Name);

    /// <summary>Like one with file capabilities, a process is not dumpable if its executable is unreadable.</summary>
    private static async Task<int> RestartNonDumpableAsync(TestServer server)
    {
        var program = PostgresInstallation.CopyServer(server.RootDirectory);
        File.SetUnixFileMode(program, UnixFileMode.UserExecute);

        // PostgreSQL finds its installation through the first argument.
        var original = Path.Combine(PostgresInstallation.BinDirectory, "postgres");
        await RestartAsync(server, "-a", original, program);
        Assert.Null(ProcScan.GetWorkingDirectory(server.Pid));
        return server.Pid;
    }

    /// <param name="command">The arguments of the shell's <c>exec</c> that run <c>postgres</c>.</param>
    private static async Task RestartAsync(TestServer server, params string[] command)
    {
        await server.StopAsync();
        var data = server.Options.DataDirectory;
        using var process = Process.Start("bash", ["-c", """exec "$@" &>/dev/null""", "bash", .. command, "-D", data]);
        await WaitForAdoptionAsync(server);
    }

    private static async Task WaitForAdoptionAsync(TestServer server)
    {
        await Eventually.HoldsAsync("the agent has adopted the server", TestServer.WaitTimeout, async () =>
        {
            await server.Server.ReadDirectoryAsync();
            return server.Server.Latest is { Process: ServerProcess.Running, Sql: SqlReading.Answered };
        });
    }

    private static List<int> SuspendBackends(int postmaster)
    {
        var backends = ProcFs.ListChildren(postmaster);
        Assert.NotEmpty(backends);
        LinuxProcesses.Suspend(backends);
        return backends;
    }

    private static async Task WaitForExitAsync(TestServer server, List<int> backends)
    {
        Assert.True(await server.Server.WaitForExitAsync(TestServer.DeadlineIn(30), TestServer.Cancellation));
        Assert.All(backends, pid => Assert.True(ProcScan.IsKilledOrGone(pid) || !LinuxProcesses.IsAlive(pid)));
    }
}
