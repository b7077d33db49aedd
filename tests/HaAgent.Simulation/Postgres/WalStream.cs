using HaAgent.Core.Model;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Postgres;

/// <summary>
/// A replication connection between a walsender and a walreceiver. Each side detects the loss of the other
/// independently.
/// </summary>
internal sealed class WalStream
{
    /// <summary><c>wal_sender_timeout</c> and <c>wal_receiver_timeout</c>.</summary>
    private static readonly TimeSpan SilenceEnds = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan LookEvery = TimeSpan.FromSeconds(7);
    private static readonly TimeSpan Retransmit = TimeSpan.FromMilliseconds(400);

    private readonly ServerRun _sender;
    private readonly ServerRun _receiver;
    private readonly Chance _chance;
    private bool _due;
    private bool _sendsNow;
    private bool _senderOpen = true;
    private bool _receiverOpen = true;
    private Lsn _arrived;
    private TimeSpan _heard;
    private (SyncStandbys Old, SyncStandbys New, TimeSpan SignalledAt) _rule;

    public WalStream(ServerRun sender, ServerRun receiver, Lsn from)
    {
        _sender = sender;
        _receiver = receiver;
        _chance = World.Stream($"stream {receiver.Server.Name} {receiver.Pid} {World.Time.Now.Ticks}");
        _heard = World.Time.Now;
        _arrived = from;
        Flushed = from;
        Replayed = receiver.Replayed;
        _rule = (sender.Rule.Standbys, sender.Rule.Standbys, TimeSpan.Zero);
        Pid = sender.Server.History.NewPid();
        World.Time.After(LookEvery, Look);
    }

    public int Pid { get; }

    /// <summary>The standby's <c>application_name</c>.</summary>
    public string Name => _receiver.Server.Name;
    public string ClientAddress => _receiver.Server.Host.Name;

    /// <summary>The flush LSN that the standby last reported.</summary>
    public Lsn Flushed { get; private set; }

    /// <summary>The replay position in the standby's last reply or keepalive.</summary>
    public Lsn Replayed { get; private set; }

    /// <summary>True once the standby has caught up.</summary>
    public bool IsStreaming { get; private set; }
    public SimSlot? Slot { get; set; }

    /// <summary>The <c>synchronous_standby_names</c> that this walsender last loaded.</summary>
    /// <remarks>
    /// A walsender that was frozen during the signal reloads before it processes replies, as <c>WalSndLoop</c> does.
    /// </remarks>
    public SyncStandbys Rule => World.Time.Now >= _rule.SignalledAt ? _rule.New : _rule.Old;

    /// <summary>The standby's <c>sync_priority</c>, which all walsenders can see.</summary>
    public int Priority => Rule.Priority(Name);

    /// <summary>Delivers the postmaster's SIGHUP to the walsender after a delay.</summary>
    public void Reload(SyncStandbys names, TimeSpan after) => _rule = (Rule, names, World.Time.Now + after);

    private SimWorld World => _receiver.Server.World;

    private string There => _sender.Server.Host.Name;

    private string Here => _receiver.Server.Host.Name;

    /// <summary>Schedules a send if there is new WAL.</summary>
    public void Nudge(bool hurry)
    {
        var isAlreadyScheduled = _due && (!hurry || _sendsNow);
        var isCaughtUp = _sender.SendLimit <= _arrived && IsStreaming;
        if (isAlreadyScheduled || !_senderOpen || isCaughtUp)
        {
            return;
        }

        _due = true;
        _sendsNow = hurry;
        var limit = _sender.SendLimit;
        var branch = _sender.Server.Directory.Branch!;
        var after = hurry ? _chance.Milliseconds(0.3, 3) : NextRegularSendDelay();
        World.Time.After(after, () => _sender.Backends.Deliver(() => Send(branch, limit)));
    }

    private TimeSpan NextRegularSendDelay() => _chance.Milliseconds(1, _chance.Happens(0.1) ? 100 : 25);

    public void SenderEnded()
    {
        _senderOpen = false;
        TellReceiver();
    }

    public void EndBySender()
    {
        _sender.Senders.Remove(this);
        SenderEnded();
    }

    public void ReceiverEnded()
    {
        _receiverOpen = false;
        TellSender();
    }

    private void Send(Branch branch, Lsn limit)
    {
        _due = false;
        if (!_senderOpen)
        {
            return;
        }

        if (!World.Network.Reaches(There, Here))
        {
            // TCP retransmits until the link recovers or the connection times out.
            _due = true;
            World.Time.After(Retransmit, () =>
                _sender.Backends.Deliver(() => Send(_sender.Server.Directory.Branch ?? branch, _sender.SendLimit))
            );
            return;
        }

        _receiver.Backends.Deliver(() => Arrive(branch, limit));
    }

    private void Arrive(Branch branch, Lsn limit)
    {
        if (!_receiverOpen)
        {
            return;
        }

        if (limit > _arrived)
        {
            if (!_receiver.Receiver.Take(branch, limit))
            {
                return; // The standby's disk is full.
            }

            _arrived = limit;
        }

        // The standby replies only after it has flushed the WAL.
        _receiver.Backends.After(_chance.Milliseconds(0.1, 2), () => Reply(limit));
    }

    private void Reply(Lsn limit)
    {
        if (!_receiverOpen)
        {
            return;
        }

        _receiver.Receiver.Flush(limit);
        if (World.Network.Reaches(Here, There))
        {
            var replayed = _receiver.Replayed;
            _sender.Backends.Deliver(() => Answered(limit, replayed));
        }
        else
        {
            World.Time.After(Retransmit, () => _receiver.Backends.Deliver(() => Reply(_arrived)));
        }
    }

    private void Answered(Lsn limit, Lsn replayed)
    {
        if (!_senderOpen)
        {
            return;
        }

        _heard = World.Time.Now;
        Flushed = Lsn.Max(Flushed, limit);
        Replayed = Lsn.Max(Replayed, replayed);
        IsStreaming = true;
        _sender.Senders.NoteFlushed(this);
        Nudge(_sender.Stop.Mode is not null);
    }

    /// <summary>Simulates keepalives. Each side closes the connection after a minute without a message.</summary>
    private void Look()
    {
        if (!_senderOpen && !_receiverOpen)
        {
            return;
        }

        var bothWays = World.Network.ReachBoth(Here, There);
        var areBothRunning = !_sender.Backends.IsFrozen && !_receiver.Backends.IsFrozen;
        var isOpen = _senderOpen && _receiverOpen;
        if (isOpen && bothWays && areBothRunning)
        {
            _heard = World.Time.Now;
            Replayed = Lsn.Min(Flushed, _receiver.Replayed);
        }
        else
        {
            TellReceiver();
            TellSender();
            if (World.Time.Now - _heard >= SilenceEnds)
            {
                TimeOut();
            }
        }

        World.Time.After(LookEvery, Look);
    }

    private void TimeOut()
    {
        World.Count("replication timed out");
        if (_senderOpen)
        {
            _sender.Backends.Deliver(CloseSender);
        }

        if (_receiverOpen)
        {
            _receiver.Backends.Deliver(LoseSender);
        }
    }

    /// <summary>Notifies the walreceiver that the walsender has exited, if the network allows it.</summary>
    private void TellReceiver()
    {
        if (!_senderOpen && _receiverOpen && World.Network.Reaches(There, Here))
        {
            World.Time.After(_chance.Milliseconds(0.2, 2), () => _receiver.Backends.Deliver(LoseSender));
        }
    }

    private void TellSender()
    {
        if (!_receiverOpen && _senderOpen && World.Network.Reaches(Here, There))
        {
            World.Time.After(_chance.Milliseconds(0.2, 2), () => _sender.Backends.Deliver(CloseSender));
        }
    }

    private void CloseSender()
    {
        if (_senderOpen)
        {
            _senderOpen = false;
            _sender.Senders.Remove(this);
        }
    }

    private void LoseSender()
    {
        if (_receiverOpen)
        {
            _receiverOpen = false;
            _receiver.Receiver.Lost(this);
        }
    }
}
