using Etcdserverpb;
using Google.Protobuf;
using HaAgent.Dcs.Grpc;
using HaAgent.Simulation.Kernel;
using Mvccpb;

namespace HaAgent.Simulation.Etcd;

/// <summary>
/// The watches at one etcd member. Each receives the changes that this member has applied, in revision order.
/// </summary>
internal sealed class SimWatches(SimMember self, SimEtcd cluster, Chance chance)
{
    private readonly List<Watch> _watches = [];

    public void Begin(SimStream stream, WatchCreateRequest create)
    {
        var watch = new Watch(stream, create);
        _watches.Add(watch);
        Send(watch, new WatchResponse { Header = self.Server.Header(self.Server.Revision), Created = true });
        if (create.StartRevision < cluster.Store.CompactedAt)
        {
            cluster.World.Count("etcd watch compacted");
            _watches.Remove(watch);
            Send(
                watch,
                new WatchResponse
                {
                    Header = self.Server.Header(self.Server.Revision),
                    Canceled = true,
                    CompactRevision = cluster.Store.CompactedAt,
                }
            );
            return;
        }

        Feed(watch);
    }

    /// <summary>Cancels a watch in the way that etcd does for an unauthorized client.</summary>
    public void Refuse(SimStream stream) =>
        Send(
            new(stream, new()),
            new WatchResponse
            {
                Header = self.Server.Header(self.Server.Revision),
                WatchId = -1,
                Created = true,
                Canceled = true,
                CancelReason = "etcdserver: permission denied",
            }
        );

    /// <summary>Sends the newly applied changes to all watches, and drops the watches that are closed.</summary>
    public void Deliver()
    {
        for (var i = 0; i < _watches.Count; i++)
        {
            if (_watches[i].Stream.IsOver || _watches[i].Stream.Caller.IsDead)
            {
                _watches.RemoveAt(i--);
            }
            else
            {
                Feed(_watches[i]);
            }
        }
    }

    public void End(Action<SimCall> tell)
    {
        foreach (var watch in _watches)
        {
            tell(watch.Stream);
        }

        _watches.Clear();
    }

    private void Feed(Watch watch)
    {
        var (history, upTo) = (cluster.Store.History, self.Server.Revision);
        WatchResponse? response = null;
        while (watch.Told < history.Count && history[watch.Told].Revision <= upTo)
        {
            var change = history[watch.Told++];
            if (!watch.Wants(change))
            {
                continue;
            }

            if (response is not null && response.Events[^1].Kv.ModRevision != change.Revision && chance.Happens(0.5))
            {
                Send(watch, response);
                response = null;
            }

            if (response is not null && chance.Happens(0.1))
            {
                cluster.World.Count("etcd watch fragment");
                response.Fragment = true;
                Send(watch, response);
                response = null;
            }

            response ??= new() { Header = self.Server.Header(upTo) };
            response.Events.Add(EventOf(change));
        }

        if (response is not null)
        {
            Send(watch, response);
        }
    }

    private static Event EventOf(KeyChange change) =>
        change.After is { } after
            ? new() { Type = Event.Types.EventType.Put, Kv = after }
            : new()
            {
                Type = Event.Types.EventType.Delete,
                Kv = new() { Key = change.Before!.Key, ModRevision = change.Revision },
            };

    private void Send(Watch watch, WatchResponse response)
    {
        var (stream, sequence, sends) = (watch.Stream, watch.Sent++, 0);
        cluster.Wire.Send(
            self.Host,
            stream.Caller.Host,
            () => stream.Caller.Deliver(() => stream.Arrive(sequence, GrpcStatus.Ok, response)),
            () => !stream.IsOver && !BreaksAfter(++sends, watch)
        );
    }

    /// <summary>After several failed retransmissions, the connection may time out or may survive.</summary>
    private bool BreaksAfter(int sends, Watch watch)
    {
        if (watch.IsBroken)
        {
            return true;
        }

        if (sends < 4 || !chance.Happens(0.2))
        {
            return false;
        }

        watch.IsBroken = true;
        _watches.Remove(watch);
        cluster.World.Count("etcd watch broken by a partition");
        cluster.Tell(self, watch.Stream, GrpcStatus.Broken("connection timed out"), null);
        return true;
    }

    private sealed class Watch(SimStream stream, WatchCreateRequest create)
    {
        private readonly string _from = create.Key.ToStringUtf8();
        private readonly string _end = create.RangeEnd.ToStringUtf8();

        public SimStream Stream { get; } = stream;

        /// <summary>The index of the first change in the history that was neither sent nor skipped.</summary>
        public int Told { get; set; }
        public int Sent { get; set; }
        public bool IsBroken { get; set; }

        /// <summary>The start revision may be in the future, because revisions restart after a wipe.</summary>
        public bool Wants(KeyChange change) =>
            change.Revision >= create.StartRevision && SimStore.IsWithin(change.Path, _from, _end);
    }
}
