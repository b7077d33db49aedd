using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using HaAgent.Core.Cluster.Records;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Transcripts;

/// <summary>The <c>when</c> steps that change servers, data directories and configuration files.</summary>
internal sealed partial class Player
{
    private static readonly TimeSpan PausesAgain = TimeSpan.FromMilliseconds(1);

    private static readonly (string Pattern, Action<Player, GroupCollection> Act)[] ServerActs =
    [
        (@"(\w+) is tagged (\w+)", (p, g) => p.Tag(p.Node(g[1].Value), new() { [g[2].Value] = true })),
        (@"(\w+) is tagged (\w+) (\d+)", (p, g) =>
            p.Tag(p.Node(g[1].Value), new() { [g[2].Value] = Number(g[3].Value) })
        ),
        (@"(\w+) has no tags", (p, g) => p.Tag(p.Node(g[1].Value), null)),
        (@"(\w+)'s certificate has expired", (p, g) => p.Node(g[1].Value).Host.HasOldCertificate = true),
        (@"(\w+)'s certificate is renewed", (p, g) => p.Node(g[1].Value).Host.HasOldCertificate = false),
        (@"the replies to (\w+)'s next (\d+) keepalives are ([\d.]+) s late", (p, g) =>
            p.DelayKeepalives(p.Node(g[1].Value), Number(g[2].Value), Seconds(g[3].Value))
        ),
        (@"(\w+)'s replay is kept paused for ([\d.]+) s", (p, g) =>
            p.KeepPaused(p.Node(g[1].Value).Server, p.World.Time.Now + Seconds(g[2].Value))
        ),
        (@"(\w+)'s PostgreSQL hangs as soon as it accepts writes", (p, g) =>
            p.HangWhenWritable(p.Node(g[1].Value).Server)
        ),
        (@"(\w+)'s PostgreSQL is stopped manually", (p, g) => p.Node(g[1].Value).Server.OperatorStop(StopMode.Fast)),
        (@"(\w+)'s PostgreSQL is started manually", (p, g) => p.Node(g[1].Value).Server.Start()),
        (@"(\w+)'s PostgreSQL is started manually as a standby", (p, g) => StartAsStandby(p.Node(g[1].Value).Server)),
        (@"(\w+)'s next rewind fails", (p, g) => p.Node(g[1].Value).Server.Faults.FailNextRewind = true),
        (@"(\w+)'s directory cannot be removed at first", (p, g) =>
            p.Node(g[1].Value).Server.Faults.FailNextRemoval = true
        ),
        (@"(\w+)'s directory is moved away under the running server", (p, g) => p.MoveAway(p.Node(g[1].Value).Server)),
        (@"(\w+)'s PostgreSQL crashes and its control file is lost", (p, g) =>
            LoseControlFile(p.Node(g[1].Value).Server)
        ),
        (@"a backup of another cluster replaces (\w+)'s data", (p, g) => p.PutForeignData(p.Node(g[1].Value).Server)),
        (@"a switchover from (\w+) to (\w+) is written to the DCS", (p, g) =>
            p.WriteRequest(p.Node(g[1].Value).Name, p.Node(g[2].Value).Name)
        ),
        ("the initialize key is deleted", (p, _) =>
            p.Excused(() => p.Cluster.Etcd.Faults.Delete(SimCluster.Prefix + "initialize"))
        ),
        (@"a failover to (\w+) is written to the DCS", (p, g) => p.WriteRequest("", p.Node(g[1].Value).Name)),
    ];

    private void AwaitFounder(string name)
    {
        Await("a node bootstraps the cluster", Settling, () => _decided.Any(Founds) ? null : "no node has started");
        _names[name] = Cluster.Find(_decided.First(Founds).Node)!;

        static bool Founds((string Node, Deed Kind) decided) => decided.Kind.Why == ReasonId.WonInitialize;
    }

    /// <summary>Changes the tags in the configuration file and requests a reload.</summary>
    private void Tag(SimNode node, JsonObject? tags)
    {
        node.Local = node.Local with { Tags = tags };
        Cluster.Ask(node, new OperatorRequest.Reload());
    }

    /// <summary>Pauses WAL replay repeatedly, because the agent resumes it whenever it notices.</summary>
    private void KeepPaused(SimServer server, TimeSpan until)
    {
        if (World.Time.Now < until)
        {
            server.Run?.Receiver.Pause();
            World.Time.After(PausesAgain, () => KeepPaused(server, until));
        }
    }

    private void DelayKeepalives(SimNode node, int count, TimeSpan by)
    {
        for (var i = 0; i < count; i++)
        {
            Cluster.Etcd.Faults.DelayNextAnswer(node.Name, Request("keepalive"), by);
        }
    }

    private static void StartAsStandby(SimServer server)
    {
        server.Directory.HasStandbySignal = true;
        server.Start();
    }

    private void HangWhenWritable(SimServer target)
    {
        void OnWritable(SimServer server)
        {
            if (server == target)
            {
                Cluster.Servers.BecameWritable -= OnWritable;
                server.Hang(HangKind.Everything);
            }
        }

        Cluster.Servers.BecameWritable += OnWritable;
    }

    /// <summary>Moves the data directory away. The server keeps its open files until its last process exits.</summary>
    private void MoveAway(SimServer target)
    {
        void OnEnded(SimServer server, string how)
        {
            if (server == target)
            {
                Cluster.Servers.Ended -= OnEnded;
                server.Directory.Clear();
            }
        }

        Cluster.Servers.Ended += OnEnded;
        target.Directory.IsMovedAway = true;
        target.Write("the data directory is moved away");
        target.RaiseChanged();
    }

    private static void LoseControlFile(SimServer server)
    {
        server.KillEverything();
        server.Directory.Content = DirectoryContent.Partial;
        server.Write("global/pg_control is lost");
        server.RaiseChanged();
    }

    /// <summary>Restores a backup of another cluster into the existing directory.</summary>
    private void PutForeignData(SimServer server)
    {
        server.KillEverything();
        server.Directory.SystemIdentifier = Cluster.Servers.NewSystemIdentifier();
        server.Directory.CopyId = Cluster.Servers.NewCopyId();
        server.Write($"the data directory now belongs to system {server.Directory.SystemIdentifier}");
        server.RaiseChanged();
    }

    /// <summary>Writes the request without validation, as patronictl does when no REST API is reachable.</summary>
    private void WriteRequest(string leader, string candidate) =>
        Cluster.Etcd.Faults.Put(
            SimCluster.Prefix + "failover",
            FailoverRecordWriter.Write(new(leader), new(candidate), null)
        );
}
