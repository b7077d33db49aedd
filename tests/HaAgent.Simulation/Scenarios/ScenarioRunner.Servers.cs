using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Requests;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Server;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Faults;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Scenarios;

/// <summary>The <c>when</c> steps that change servers, data directories and configuration files.</summary>
internal sealed partial class ScenarioRunner
{
    private static readonly TimeSpan ReplayPauseInterval = TimeSpan.FromMilliseconds(1);

    private static readonly (string Pattern, Action<ScenarioRunner, GroupCollection> Act)[] ServerSteps =
    [
        (@"(\w+) is tagged (\w+)", (runner, groups) =>
            runner.SetTags(runner.GetNode(groups[1].Value), new() { [groups[2].Value] = true })
        ),
        (@"(\w+) is tagged (\w+) (\d+)", (runner, groups) =>
            runner.SetTags(runner.GetNode(groups[1].Value), new() { [groups[2].Value] = ParseInt(groups[3].Value) })
        ),
        (@"(\w+) has no tags", (runner, groups) => runner.SetTags(runner.GetNode(groups[1].Value), null)),
        (@"(\w+)'s certificate has expired", (runner, groups) =>
            runner.GetNode(groups[1].Value).Host.HasExpiredCertificate = true
        ),
        (@"(\w+)'s certificate is renewed", (runner, groups) =>
            runner.GetNode(groups[1].Value).Host.HasExpiredCertificate = false
        ),
        (@"the replies to (\w+)'s next (\d+) keepalives are ([\d.]+) s late", (runner, groups) =>
            runner.DelayKeepalives(
                runner.GetNode(groups[1].Value),
                ParseInt(groups[2].Value),
                ParseSeconds(groups[3].Value)
            )
        ),
        (@"(\w+)'s replay is kept paused for ([\d.]+) s", (runner, groups) =>
            runner.KeepPaused(
                runner.GetNode(groups[1].Value).Server,
                runner.World.Time.Now + ParseSeconds(groups[2].Value)
            )
        ),
        (@"(\w+)'s PostgreSQL hangs as soon as it accepts writes", (runner, groups) =>
            runner.HangWhenWritable(runner.GetNode(groups[1].Value).Server)
        ),
        (@"(\w+)'s (postmaster|backend) crashes with ([\d.]+) s of WAL to redo", (runner, groups) =>
            CrashUnderLoad.Crash(
                runner.GetNode(groups[1].Value).Server.Instance ?? throw new ScenarioException("it is not running"),
                ParseSeconds(groups[3].Value),
                isBackendCrash: groups[2].Value == "backend"
            )
        ),
        (@"unarchived WAL fills (\d+)% of (\w+)'s separate WAL volume", (runner, groups) =>
        {
            var volume = runner.GetNode(groups[2].Value).Server.WalVolume;
            volume.Unarchived = ParseInt(groups[1].Value) / 100.0;
            volume.IsSeparate = true;
        }),
        (@"an operator allows (\w+) to lose WAL", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.WalVolume.IsLossAllowed = true
        ),
        (@"(\w+)'s local readings fail", (runner, groups) =>
        {
            var server = runner.GetNode(groups[1].Value).Server.Instance
                ?? throw new ScenarioException("it is not running");
            server.AreFilesUnreadable = true;
            server.IsUnidentifiable = true;
        }),
        (@"(\w+)'s processes cannot be identified", (runner, groups) =>
        {
            var server = runner.GetNode(groups[1].Value).Server.Instance
                ?? throw new ScenarioException("it is not running");
            server.IsUnidentifiable = true;
        }),
        (@"(\w+)'s copy of the logical slot is dropped", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.Directory.Slots.Remove(ClusterPlan.LogicalSlot)
        ),
        (@"(\w+)'s tables cannot grow", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.Faults.IsDiskNearlyFull = true
        ),
        (@"(\w+)'s tables can grow again", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.Faults.IsDiskNearlyFull = false
        ),
        (@"(\w+)'s PostgreSQL is stopped manually", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.StopManually(StopMode.Fast)
        ),
        (@"(\w+)'s PostgreSQL is started manually", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.StartManually()
        ),
        (@"(\w+)'s PostgreSQL is started manually as a standby", (runner, groups) =>
            StartAsStandby(runner.GetNode(groups[1].Value).Server)
        ),
        (@"(\w+)'s replay is blocked and its next WAL is damaged", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.Instance?.Receiver.TryDamageWal()
        ),
        (@"(\w+)'s replay continues", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.Instance?.Receiver.UnblockReplay()
        ),
        (@"(\w+)'s WAL receiver hangs", (runner, groups) => HangWalReceiver(runner.GetNode(groups[1].Value))),
        (@"(\w+)'s PostgreSQL cannot start", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.Faults.CannotStart = true
        ),
        (@"a client holds a smart shutdown of (\w+) open", (runner, groups) =>
            runner.GetNode(groups[1].Value).BeginSmartShutdown()
        ),
        (@"(\w+)'s REST port is blocked", (runner, groups) =>
            runner.GetNode(groups[1].Value).Host.IsRestPortBlocked = true
        ),
        (@"(\w+) refuses WAL transfers", (runner, groups) =>
            runner.GetNode(groups[1].Value).Host.RefusesWalTransfer = true
        ),
        ("the leader key is emptied manually", (runner, _) =>
            runner.Cluster.Etcd.Faults.Put(SimCluster.Prefix + "leader", "")
        ),
        (@"(\w+)'s restore_command hangs", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.Faults.IsRestoreCommandHung = true
        ),
        (@"(\w+)'s promotions hang", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.Faults.DoPromotionsHang = true
        ),
        (@"the walsender for the synchronous standby is (stopped|frozen)", (runner, groups) =>
            runner
                .LeaderStreams.First(stream => stream.Priority > 0)
                .FreezeSender(bySignal: groups[1].Value == "stopped")
        ),
        (@"the walsender for (\w+) is restarted", (runner, groups) =>
            runner.LeaderStreams.First(stream => stream.Name == runner.GetNode(groups[1].Value).Name).TerminateSender()
        ),
        (@"all walsenders resume", (runner, _) => runner.LeaderStreams.ForEach(stream => stream.ThawSender())),
        (@"(\w+)'s next rewind fails", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.Faults.FailNextRewind = true
        ),
        (@"(\w+)'s directory is moved away under the running server", (runner, groups) =>
            runner.MoveAway(runner.GetNode(groups[1].Value).Server)
        ),
        (@"(\w+)'s PostgreSQL crashes and its control file is lost", (runner, groups) =>
            LoseControlFile(runner.GetNode(groups[1].Value).Server)
        ),
        (@"a backup of another cluster replaces (\w+)'s data", (runner, groups) =>
            runner.RestoreForeignBackup(runner.GetNode(groups[1].Value).Server)
        ),
        (@"a switchover from (\w+) to (\w+) is written to the DCS", (runner, groups) =>
            runner.WriteFailoverKey(runner.GetNode(groups[1].Value).Name, runner.GetNode(groups[2].Value).Name)
        ),
        ("the initialize key is deleted", (runner, _) =>
            runner.Cluster.Etcd.Faults.Delete(SimCluster.Prefix + "initialize")
        ),
        (@"a failover to (\w+)( that allows data loss)? is written to the DCS", (runner, groups) =>
            runner.WriteFailoverKey("", runner.GetNode(groups[1].Value).Name, allowDataLoss: groups[2].Success)
        ),
    ];

    private List<SimReplicationStream> LeaderStreams => [.. Leader.Server.Instance?.Senders.Streams ?? []];

    private void WaitForBootstrap(string name)
    {
        WaitUntil("a node bootstraps the cluster", StartupTimeout, () =>
            _decisions.Any(IsBootstrap) ? null : "no node has started"
        );
        _nodesByAlias[name] = Cluster.Find(_decisions.First(IsBootstrap).Node)!;

        static bool IsBootstrap((string Node, DecisionKind Kind) decided) =>
            decided.Kind.Reason == ReasonId.Bootstrapping;
    }

    /// <summary>Changes the tags in the configuration file and requests a reload.</summary>
    private void SetTags(SimNode node, JsonObject? tags)
    {
        node.LocalSettings = node.LocalSettings with { Tags = tags };
        Cluster.Operator.SendRequest(node, new OperatorRequest.Reload());
    }

    /// <summary>Pauses WAL replay repeatedly, because the agent resumes replay whenever it notices the pause.</summary>
    private void KeepPaused(SimPostgresServer server, TimeSpan until)
    {
        if (World.Time.Now < until)
        {
            server.Instance?.Receiver.Pause();
            World.Time.After(ReplayPauseInterval, () => KeepPaused(server, until));
        }
    }

    private void DelayKeepalives(SimNode node, int count, TimeSpan delay)
    {
        for (var i = 0; i < count; i++)
        {
            Cluster.Etcd.Faults.DelayNextReply(node.Name, ParseRequestType("keepalive"), delay);
        }
    }

    private static void HangWalReceiver(SimNode node)
    {
        if (node.Server.Instance?.Receiver.TryHang() != true)
        {
            throw new ScenarioException($"{node} is not streaming");
        }
    }

    private static void StartAsStandby(SimPostgresServer server)
    {
        server.Directory.HasStandbySignal = true;
        server.Start();
    }

    private void HangWhenWritable(SimPostgresServer target)
    {
        void OnWritable(SimPostgresServer server)
        {
            if (server == target)
            {
                Cluster.Postgres.BecameWritable -= OnWritable;
                server.Hang(HangKind.AllProcesses);
            }
        }

        Cluster.Postgres.BecameWritable += OnWritable;
    }

    /// <summary>Moves the data directory away. The server keeps its open files until its last process exits.</summary>
    private void MoveAway(SimPostgresServer target)
    {
        void OnExited(SimPostgresServer server, string reason)
        {
            if (server == target)
            {
                Cluster.Postgres.Exited -= OnExited;
                server.Directory.Clear();
            }
        }

        Cluster.Postgres.Exited += OnExited;
        target.Directory.IsMovedAway = true;
        target.Log("the data directory is moved away");
        target.RaiseChanged();
    }

    private static void LoseControlFile(SimPostgresServer server)
    {
        server.KillAllProcesses();
        server.Directory.Content = DirectoryContent.Partial;
        server.Log("global/pg_control is lost");
        server.RaiseChanged();
    }

    /// <summary>Restores a backup of another cluster into the existing directory.</summary>
    private void RestoreForeignBackup(SimPostgresServer server)
    {
        server.KillAllProcesses();
        server.Directory.SystemIdentifier = Cluster.Postgres.NewSystemIdentifier();
        server.Directory.CopyId = Cluster.Postgres.NewCopyId();
        server.Log($"the data directory now belongs to system {server.Directory.SystemIdentifier}");
        server.RaiseChanged();
    }

    /// <summary>Writes the request without validation, as patronictl does when no REST API is reachable.</summary>
    private void WriteFailoverKey(string leader, string candidate, bool allowDataLoss = false) =>
        Cluster.Etcd.Faults.Put(
            SimCluster.Prefix + "failover",
            FailoverRecord.Write(new(leader), new(candidate), null, allowDataLoss: allowDataLoss)
        );
}
