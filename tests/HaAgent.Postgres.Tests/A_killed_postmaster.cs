using System.Globalization;
using System.Net.Sockets;
using HaAgent.Core.Server;
using HaAgent.Guard;
using HaAgent.Postgres.Control;
using HaAgent.Testing;
using Npgsql;

namespace HaAgent.Postgres.Tests;

/// <summary>
/// The backends of a killed postmaster must not outlive it, because they could still acknowledge commits (S1 in
/// docs/invariants.md).
/// </summary>
public class A_killed_postmaster
{
    [Fact]
    public async Task Has_not_ended_before_the_processes_that_outlived_it()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var source = a.DataSource();
        await using var client = await source.OpenConnectionAsync(TestServer.Stop);
        var left = ProcScan.MembersOf([a.Options.DataDirectory]).FindAll(member => member.IsChild);
        Assert.Contains(left, member => member.Pid == client.ProcessID);
        left.ForEach(member => Send(member.Pid, PidFd.SigStop)); // A stopped process reacts only to SIGKILL.
        var leftAtTheEnd = new TaskCompletionSource<List<ProcEntry>>(
            TaskCreationOptions.RunContinuationsAsynchronously
        );
        a.Server.Changed += () =>
        {
            if (a.Server.Latest.Process is ServerProcess.None)
            {
                leftAtTheEnd.TrySetResult(left.FindAll(member => IsThere(a, member.Pid)));
            }
        };

        Send(a.Pid, PidFd.SigKill);

        Assert.Empty(await leftAtTheEnd.Task.WaitAsync(TestServer.Soon, TestServer.Stop));
    }

    [Fact]
    public async Task Takes_a_busy_backend_with_it_that_would_not_notice()
    {
        await using var a = await TestServer.PrimaryAsync();
        var running = a.AskAsync("DO $$ BEGIN LOOP END LOOP; END $$");
        var backend = int.Parse(
            await Eventually.YieldsAsync(
                "a busy backend",
                TestServer.Soon,
                () => a.AskAsync("SELECT pid FROM pg_stat_activity WHERE query LIKE 'DO %' AND state = 'active'"),
                TestServer.Stop
            ),
            CultureInfo.InvariantCulture
        );

        Send(a.Pid, PidFd.SigKill);

        Assert.True(await a.Server.WaitForExitAsync(TestServer.In(20), TestServer.Stop));
        Assert.False(IsThere(a, backend));
        await Assert.ThrowsAnyAsync<NpgsqlException>(() => running);
        // The start would fail if an old process were still attached to the shared memory.
        await a.StartAsync(asPrimary: true);
    }

    [Fact]
    public async Task Takes_a_backend_with_it_that_has_not_even_a_name_yet()
    {
        await using var a = await TestServer.PrimaryAsync();
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await socket.ConnectAsync(
            new UnixDomainSocketEndPoint(Path.Combine(a.Folder, $".s.PGSQL.{a.Options.Port}")),
            TestServer.Stop
        );
        var unnamed = 0;
        await Eventually.HoldsAsync(
            "a backend that waits for its first packet",
            TestServer.Soon,
            () =>
            {
                unnamed = Unnamed();
                // Other new children are also untitled for a moment, so check again after stopping this one.
                return unnamed != 0 && TrySend(unnamed, PidFd.SigStop) && Unnamed() == unnamed;
            },
            TestServer.Stop
        );

        Send(a.Pid, PidFd.SigKill);

        Assert.True(await a.Server.WaitForExitAsync(TestServer.In(20), TestServer.Stop));
        Assert.False(IsThere(a, unnamed));

        int Unnamed() =>
            ProcScan
                .MembersOf([a.Options.DataDirectory])
                .Find(member => member.ParentPid == a.Pid && !member.IsChild)
                .Pid;
    }

    /// <summary>Otherwise a server that is started at that moment would be killed as an orphan.</summary>
    [Fact]
    public async Task Is_told_from_its_processes_by_having_been_executed()
    {
        await using var a = await TestServer.PrimaryAsync();
        Assert.False(ProcScan.IsFork(a.Pid));
        // Some children are short-lived.
        Assert.All(ProcScan.ChildrenOf(a.Pid), child => Assert.True(ProcScan.IsFork(child) || !IsThere(a, child)));
    }

    [Fact]
    public async Task Is_survived_by_its_processes_only_until_the_next_agent_starts()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var source = a.DataSource();
        await using var client = await source.OpenConnectionAsync(TestServer.Stop);
        var (postmaster, left) = (
            a.Pid,
            ProcScan.MembersOf([a.Options.DataDirectory]).FindAll(member => member.IsChild)
        );
        left.ForEach(member => Send(member.Pid, PidFd.SigStop));

        await a.RestartAgentAsync(async () =>
        {
            Send(postmaster, PidFd.SigKill);
            await Eventually.HoldsAsync(
                "the postmaster has exited",
                TestServer.Soon,
                () => !IsThere(a, postmaster),
                TestServer.Stop
            );
            Assert.Contains(left, member => member.Pid == client.ProcessID && IsThere(a, member.Pid));
        });

        await Eventually.HoldsAsync(
            "the orphaned backends have exited",
            TestServer.Soon,
            () => !left.Exists(member => IsThere(a, member.Pid)),
            TestServer.Stop
        );
        await a.StartAsync(asPrimary: true);
    }

    private static bool IsThere(TestServer server, int pid) => ProcScan.IsMember(pid, [server.Options.DataDirectory]);

    private static void Send(int pid, int signal) => Assert.True(TrySend(pid, signal));

    private static bool TrySend(int pid, int signal)
    {
        using var handle = PidFd.TryOpen(pid);
        return handle?.Send(signal) ?? false;
    }
}
