using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.GuardFigures;

/// <summary>The result of one switchover in which the old primary's shutdown checkpoint takes ten seconds.</summary>
/// <param name="Shutdown">The time from the start of the shutdown until the postmaster exited.</param>
/// <param name="Interruption">
/// The time from the old primary's last acknowledged write until the new primary's first write was sent.
/// </param>
/// <remarks>
/// The test suspends the checkpointer as soon as the shutdown starts, and resumes it ten seconds later.
/// </remarks>
internal sealed record SlowSwitchover(TimeSpan Shutdown, TimeSpan Interruption, bool Fired)
{
    public const int CheckpointSeconds = 10;

    public static async Task<SlowSwitchover?> RunAsync(Squad squad)
    {
        var old = await squad.SettledAsync();
        var successor = squad.Other(old);
        var (log, firings) = (new AgentLog(old), squad.Watch.Firings(old));
        var checkpointer = old.PostgresProcesses()
            .Single(p => p.Title.Contains("checkpointer", StringComparison.Ordinal))
            .Pid;
        var postmaster = old.PostmasterPid()!.Value;
        var began = Boottime.Now;

        var hold = HoldCheckpointerAsync(old, checkpointer);
        var answer = old.Rest.PostAsync("/switchover", new() { ["leader"] = old.Name, ["candidate"] = successor.Name });
        if (await hold is not { } stopping)
        {
            await answer; // the checkpoint finished before it could be suspended
            return null;
        }

        await Boottime.ReachedAsync(stopping + (CheckpointSeconds * Boottime.Second));
        Assert.True(LinuxProcesses.IsAlive(postmaster), "The server was killed during its shutdown checkpoint.");
        LinuxProcesses.Send(checkpointer, Signal.Continue);
        await Eventually.HoldsAsync($"the server of {old.Name} has exited", Squad.Patience, () =>
            !LinuxProcesses.IsAlive(postmaster)
        );
        var gone = Boottime.Now;

        var (code, body) = await answer;
        Assert.True(code == 200, $"{code} {body}");
        var first = await Eventually.YieldsAsync($"{successor.Name} acknowledges a write", Squad.Patience, () =>
            Task.FromResult(squad.First(successor, began))
        );
        await squad.Cluster.WaitUntilStreamingAsync(old, Squad.Patience);
        var latest = squad.Latest(old, began);
        return new SlowSwitchover(
            Boottime.Span(gone - stopping),
            Boottime.Span(first.SentAt - Math.Max(latest.OpenConnection ?? began, latest.NewConnection ?? began)),
            squad.Watch.Firings(old) > firings || log.Firings().Count > 0
        );
    }

    /// <summary>Waits on a dedicated thread for the shutdown to start, and then suspends the checkpointer.</summary>
    /// <returns>The time of the suspension, or null if the checkpointer had already finished.</returns>
    private static Task<long?> HoldCheckpointerAsync(AgentProcess node, int checkpointer) =>
        Task.Factory.StartNew(
            () => SuspendCheckpointerAtShutdown(node, checkpointer),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );

    private static long? SuspendCheckpointerAtShutdown(AgentProcess node, int checkpointer)
    {
        // The checkpoint starts after the other server processes have exited, which takes only a few milliseconds.
        using var never = new ManualResetEventSlim();
        var limit = Boottime.Now + (long)(Squad.Patience.TotalSeconds * Boottime.Second);
        while (!IsStopping(node))
        {
            Assert.True(Boottime.Now < limit, $"The server of {node.Name} did not start to shut down.");
            never.Wait(TimeSpan.FromMilliseconds(1));
        }

        var isSuspended =
            LinuxProcesses.IsAlive(checkpointer)
            && LinuxProcesses.Send(checkpointer, Signal.Stop)
            && LinuxProcesses.IsAlive(checkpointer);
        return isSuspended && IsStopping(node) ? Boottime.Now : null;
    }

    /// <summary>Reads the status in line 8 of <c>postmaster.pid</c>. A missing file also counts as stopping.</summary>
    private static bool IsStopping(AgentProcess node)
    {
        try
        {
            return File.ReadLines(Path.Combine(node.DataDirectory, "postmaster.pid"))
                    .ElementAtOrDefault(7)
                    ?.StartsWith("stopping", StringComparison.Ordinal) == true;
        }
        catch (FileNotFoundException)
        {
            return true;
        }
    }
}
