using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;
using Npgsql;
using Undo = System.Func<System.Threading.Tasks.Task>;

namespace HaAgent.Bench.Compare;

/// <summary>The state of the cluster does not allow a step, or the agent has refused it.</summary>
internal sealed class StepNotAppliedException(string reason) : Exception(reason);

/// <summary>Applies faults and operator actions to a cluster, in the same way for either agent.</summary>
/// <remarks>Dispose of the cluster first, which ends the statements that wait for a lock.</remarks>
internal sealed class StepInjector(TestCluster cluster, TestNetwork network, Action<string> log) : IAsyncDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private static readonly Undo Nothing = () => Task.CompletedTask;

    private readonly ConcurrentDictionary<TestNode, bool> _isolated = [];
    private readonly List<NpgsqlConnection> _sessions = [];
    private readonly List<Task> _statements = [];

    /// <summary>Applies an action, and returns the function that undoes it.</summary>
    /// <param name="node">The target. An action on the whole cluster ignores it.</param>
    /// <exception cref="StepNotAppliedException">The action is not possible now.</exception>
    public async Task<Undo> ApplyAsync(PlanAction action, TestNode node) =>
        action switch
        {
            PlanAction.Crash => Crash(node),
            PlanAction.CrashAndPreventStart => CrashAndPreventStart(node),
            PlanAction.HangPostmaster => Suspend(node, [GetPostmaster(node)]),
            PlanAction.HangAllServerProcesses => Suspend(node, FindServerProcesses(node, "postgres")),
            PlanAction.HangWalReceiver => Suspend(node, FindServerProcesses(node, "walreceiver")),
            PlanAction.KillAgent => await KillAsync(node, node.KillAgentAsync),
            PlanAction.KillAgentAndServer => await KillAsync(node, node.KillHostAsync),
            PlanAction.FreezeAgent => Suspend(node, [node.Agent.Pid]),
            PlanAction.RestartAgent => await RestartAgentsAsync([node], whileStopped: Nothing),
            PlanAction.LoseHost => await LoseHostAsync(node),
            PlanAction.CutOffFromDcs => await IsolateAsync(node, network.IsolateFromDcsAsync),
            PlanAction.CutOffFromDcsAndMembers => await IsolateAsync(node, network.IsolateAsync),
            PlanAction.SmartShutdown => await BeginSmartShutdownAsync(node),
            PlanAction.LockCatalog => await LockCatalogAsync(node),
            PlanAction.Switchover => await PostAsync(node, "/switchover", new JsonObject { ["leader"] = node.Name }),
            PlanAction.RestartServer => await PostAsync(node, "/restart", []),
            PlanAction.Pause => await PauseAsync(),
            PlanAction.CopyDataDirectories => await CopyDataDirectoriesAsync(),
            PlanAction.StopDcs => await ChangeDcsAsync(cluster.Dcs.KillAllAsync),
            PlanAction.WipeDcs => await ChangeDcsAsync(cluster.Dcs.WipeAsync),
            PlanAction.EmptyLeaderKey => await ChangeDcsAsync(() =>
                cluster.Dcs.WriteAsync($"/service/{cluster.Scope}/leader", "")
            ),
            _ => throw new UnreachableException(),
        };

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_statements).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(_sessions.Select(session => session.DisposeAsync().AsTask()));
    }

    private static void Require(bool condition, string otherwise)
    {
        if (!condition)
        {
            throw new StepNotAppliedException(otherwise);
        }
    }

    private static int GetPostmaster(TestNode node) =>
        node.FindPostmasterPid() ?? throw new StepNotAppliedException("the server is not running");

    private static int[] FindServerProcesses(TestNode node, string title) =>
        [
            .. node.GetPostgresProcesses()
                .Where(p => p.Title.Contains(title, StringComparison.Ordinal))
                .Select(p => p.Pid),
        ];

    private static Undo Crash(TestNode node)
    {
        // The processes are listed only once, because a second scan could find the restarted server.
        int[] processes = [GetPostmaster(node), .. FindServerProcesses(node, "postgres")];
        Array.ForEach(processes, pid => LinuxProcesses.Send(pid, Signal.Kill));
        return Nothing;
    }

    private static Undo CrashAndPreventStart(TestNode node)
    {
        // The lock file of the socket is outside of the data directory, so a rewind or a base backup does not fix it.
        var lockFile = Path.Join(node.Configuration.RunDirectory, $".s.PGSQL.{node.Configuration.PostgresPort}.lock");
        Require(File.Exists(lockFile) && node.FindPostmasterPid() is not null, "the server is not running");
        File.Delete(lockFile);
        Directory.CreateDirectory(lockFile);
        Crash(node);
        return () => Task.Run(() => Directory.Delete(lockFile));
    }

    private static Undo Suspend(TestNode node, int[] processes)
    {
        var running = processes.Where(pid => LinuxProcesses.Read(pid) is { State: not ('T' or 'Z') }).ToList();
        Require(running.Count > 0, "no such process is running");
        running.ForEach(pid => LinuxProcesses.Send(pid, Signal.Stop));
        return () =>
        {
            var remaining = LinuxProcesses.FindByWorkingDirectory(node.RootDirectory).Select(process => process.Pid);
            running.Intersect(remaining).ToList().ForEach(pid => LinuxProcesses.Send(pid, Signal.Continue));
            return Task.CompletedTask;
        };
    }

    private static async Task<Undo> KillAsync(TestNode node, Func<Task> kill)
    {
        Require(node.IsRunning, "the agent is not running");
        await kill();
        return () => Task.Run(() => node.Start());
    }

    private static async Task<Undo> PostAsync(TestNode node, string path, JsonObject body)
    {
        var response = await node.Rest.PostAsync(path, body);
        Require(response.StatusCode == 200, $"status {response.StatusCode}: {response.Body}");
        return Nothing;
    }

    private async Task<Undo> IsolateAsync(TestNode node, Func<string, Task> isolate)
    {
        Require(_isolated.TryAdd(node, true), "the member is already cut off");
        await isolate(node.Name);
        return async () =>
        {
            await network.ReconnectAsync(node.Name);
            _isolated.TryRemove(node, out _);
        };
    }

    private async Task<Undo> LoseHostAsync(TestNode node)
    {
        Require(node.IsRunning && !_isolated.ContainsKey(node), "the agent is not running, or is already cut off");

        // The network must be down before the connections are closed, and nothing may commit in between.
        Suspend(node, [.. LinuxProcesses.FindByWorkingDirectory(node.RootDirectory).Select(process => process.Pid)]);
        var reconnect = await IsolateAsync(node, network.IsolateAsync);
        await node.KillHostAsync();
        return async () =>
        {
            await reconnect();
            node.Start();
        };
    }

    private async Task<Undo> RestartAgentsAsync(TestNode[] nodes, Func<Task> whileStopped)
    {
        Require(nodes.Length > 0 && nodes.All(node => node.IsRunning), "the agent is not running");
        await Task.WhenAll(nodes.Select(StopAgentAsync));
        try
        {
            await whileStopped();
            return Nothing;
        }
        finally
        {
            Array.ForEach(nodes, node => node.Start());
        }
    }

    private async Task StopAgentAsync(TestNode node)
    {
        try
        {
            await node.StopAsync(Timeout);
        }
        catch (TimeoutException)
        {
            log($"the agent of {node.Name} did not stop within {Timeout.TotalSeconds} s; killing it and its server");
            await node.KillHostAsync();
        }
    }

    private Task<Undo> CopyDataDirectoriesAsync()
    {
        const string Script = """for d; do cp -a "$d" "$d.new"; rm -r "$d"; mv "$d.new" "$d"; done""";
        var nodes = cluster.Nodes.Where(node => node.IsRunning).ToArray();
        return RestartAgentsAsync(nodes, async () =>
        {
            Require(nodes.All(node => node.FindPostmasterPid() is null), "a server kept running without its agent");
            var directories = nodes.Select(node => node.DataDirectory).Where(Directory.Exists);
            (await CommandRunner.RunAsync("sh", ["-ec", Script, "sh", .. directories], Timeout)).EnsureSuccess();
        });
    }

    private async Task<Undo> BeginSmartShutdownAsync(TestNode node)
    {
        await OpenTransactionAsync(CompareCluster.GetClientTarget(node));
        LinuxProcesses.Send(GetPostmaster(node), Signal.Terminate);
        return Nothing;
    }

    private async Task<Undo> LockCatalogAsync(TestNode node)
    {
        var reader = await OpenTransactionAsync(node.ConnectionString);
        _statements.Add(CompareCluster.ExecuteAsync(node.ConnectionString, "VACUUM FULL pg_class"));
        const string IsWaiting = "SELECT true FROM pg_locks WHERE relation = 'pg_class'::regclass AND NOT granted";
        await CompareCluster.WaitUntilAsync(node, IsWaiting, Timeout, CancellationToken.None);
        return reader.CloseAsync;
    }

    private async Task<NpgsqlConnection> OpenTransactionAsync(string target)
    {
        var session = new NpgsqlConnection(target);
        _sessions.Add(session);
        try
        {
            await session.OpenAsync();
            await using var command = new NpgsqlCommand("BEGIN; SELECT count(*) FROM pg_class", session);
            await command.ExecuteNonQueryAsync();
            return session;
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException)
        {
            throw new StepNotAppliedException($"could not open a transaction: {e.Message}");
        }
    }

    private async Task<Undo> PauseAsync()
    {
        await SetPauseAsync(true);
        return () => SetPauseAsync(false);
    }

    private async Task SetPauseAsync(bool pause)
    {
        try
        {
            await Eventually.HoldsAsync($"an agent accepts pause = {pause}", Timeout, async () =>
                cluster.Nodes.FirstOrDefault(CanServeRequests) is { } node
                && (await node.Rest.PatchConfigAsync(new JsonObject { ["pause"] = pause })).StatusCode == 200
            );
        }
        catch (TimeoutException e)
        {
            throw new StepNotAppliedException(e.Message);
        }
    }

    private bool CanServeRequests(TestNode node) =>
        node.IsRunning && !_isolated.ContainsKey(node) && LinuxProcesses.Read(node.Agent.Pid) is { State: not 'T' };

    private async Task<Undo> ChangeDcsAsync(Func<Task> change)
    {
        Require(cluster.Dcs.Members[0].IsRunning, "the DCS is stopped");
        await cluster.Dcs.Members[0].WaitUntilHealthyAsync();
        await change();
        return () => Task.Run(cluster.Dcs.StartAll);
    }
}
