using HaAgent.Core.Model;
using HaAgent.Core.Settings;
using HaAgent.Guard;
using HaAgent.Guarding;
using HaAgent.Runtime;
using HaAgent.Testing;
using HaAgent.Testing.Processes;
using HaAgent.Tests.Given;

namespace HaAgent.Tests.Runtime;

/// <summary>A process that another test starts has a copy of each lock, until it has loaded its program.</summary>
[Collection(typeof(Alone))]
public class The_lock_of_an_agent
{
    [Fact]
    public void Is_refused_to_a_second_one_with_the_pid_of_the_first()
    {
        using var run = TempFolder.Create("run");
        using (InstanceLock.Take(run.Path, "/data/a"))
        {
            var error = Assert.Throws<ConfigurationException>(() => InstanceLock.Take(run.Path, "/data/a"));
            Assert.Contains(
                $"(pid {Environment.ProcessId}) manages '/data/a' already",
                error.Message,
                StringComparison.Ordinal
            );
            using var other = InstanceLock.Take(run.Path, "/data/b");
        }

        using var again = InstanceLock.Take(run.Path, "/data/a");
    }

    [Fact]
    public void Is_not_inherited_by_the_processes_it_starts()
    {
        using var run = TempFolder.Create("run");
        var first = InstanceLock.Take(run.Path, "/data/a");
        using var child = System.Diagnostics.Process.Start("sleep", "60");
        try
        {
            first.Dispose();
            using var second = InstanceLock.Take(run.Path, "/data/a");
        }
        finally
        {
            child.Kill();
        }
    }

    [Fact]
    public async Task Is_taken_though_the_disk_has_no_room_for_its_pid()
    {
        using var run = TempFolder.Create("run");
        using var disk = await FullDisk.MountAsync(run.Path);
        using var taken = InstanceLock.Take(run.Path, "/data/a");
    }

    [Fact]
    public void Says_what_to_do_about_a_run_directory_that_is_not_there()
    {
        var error = Assert.Throws<ConfigurationException>(() => InstanceLock.Take("/no/such/run", "/data/a"));
        Assert.Contains("The run directory '/no/such/run' cannot be used", error.Message, StringComparison.Ordinal);
    }
}

[Collection(typeof(Alone))]
public class The_deadline_of_the_lease_guard
{
    [Fact]
    public async Task Cannot_be_kept_in_a_run_directory_that_cannot_be_written()
    {
        using var run = TempFolder.Create("run");
        using var disk = await FullDisk.MountAsync(run.Path);
        var error = Assert.Throws<ConfigurationException>(() => LeaseGuard.OpenWord(run.Path, "/data/a"));
        Assert.Equal(("haagent.run_dir", run.Path), (error.Setting, error.Value));
        TestContext.Current.TestOutputHelper?.WriteLine(error.Message);
    }
}

/// <summary>A file system without free space. The test is skipped if this user cannot mount one.</summary>
file static class FullDisk
{
    public static async Task<SmallVolume> MountAsync(string folder)
    {
        if (await SmallVolume.RefusedAsync() is { } refused)
        {
            Assert.Skip(refused);
        }

        var volume = await SmallVolume.MountAsync(folder, mebibytes: 1);
        volume.Fill();
        return volume;
    }
}

public class The_clock_of_the_agent
{
    [Fact]
    public void Is_the_one_that_a_suspended_machine_does_not_stop()
    {
        var clock = BoottimeTimeProvider.Instance;
        var before = LinuxClock.Nanoseconds(LinuxClock.Boottime);
        var now = Instant.Now(clock);
        var after = LinuxClock.Nanoseconds(LinuxClock.Boottime);
        Assert.InRange(now.Ticks, before / 100, (after / 100) + 1);
        var uptime = double.Parse(
            File.ReadAllText("/proc/uptime").Split(' ')[0],
            System.Globalization.CultureInfo.InvariantCulture
        );
        Assert.InRange(now.Ticks / 1e7, uptime - 5, uptime + 5);
    }
}

/// <summary>Until the pool has started hundreds of threads, the tests beside these would get none.</summary>
[Collection(typeof(Alone))]
public class The_process
{
    [Fact]
    public async Task Tells_how_its_loop_ended()
    {
        var name = "";
        await LoopThread.Start("loop", () => name = Thread.CurrentThread.Name ?? "");
        Assert.Equal("loop", name);
        await Assert.ThrowsAsync<InvalidOperationException>(() =>
            LoopThread.Start("loop", () => throw new InvalidOperationException())
        );
    }

    [Fact]
    public async Task Completes_input_and_output_while_hundreds_of_work_items_block()
    {
        using var gate = new ManualResetEventSlim();
        var blocked = Enumerable
            .Range(0, 200)
            .Select(_ => Task.Run(() => gate.Wait(TimeSpan.FromSeconds(60))))
            .ToList();
        await using var api = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock));
        var began = RunningApi.Clock.GetTimestamp();
        for (var i = 0; i < 20; i++)
        {
            Assert.Equal(200, (await api.AskAsync("GET", "/primary")).Code);
        }

        TestContext.Current.TestOutputHelper?.WriteLine(
            $"20 answers beside 200 blocked work items: {RunningApi.Clock.GetElapsedTime(began).TotalMilliseconds:0} ms"
        );
        Assert.Equal(200, blocked.Count(t => !t.IsCompleted));
        gate.Set();
        await Task.WhenAll(blocked);
    }
}
