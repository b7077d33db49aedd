using HaAgent.Core.Node;
using HaAgent.Core.State.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;
using HaAgent.Runtime.EarlyTakeover;
using HaAgent.Runtime.Effects;
using HaAgent.Runtime.Fencing;
using HaAgent.Runtime.Housekeeping;
using HaAgent.Runtime.Ports;
using HaAgent.Runtime.Slots;
using HaAgent.Runtime.Status;
using HaAgent.Runtime.Sync;
using HaAgent.Runtime.Threading;

namespace HaAgent.Runtime.Loop;

/// <summary>Creates the components of the HA loop and connects their events. It starts no task and no timer.</summary>
internal sealed class LoopComponents
{
    private readonly HaLoopDependencies _dependencies;

    public LoopComponents(HaLoopDependencies dependencies)
    {
        _dependencies = dependencies;
        var wake = new WakeUp();
        var logger = dependencies.Loggers.CreateLogger("HaAgent.Loop");
        var node = new NodeContext(dependencies.Identity, wake);
        var faults = new FaultBarrier(dependencies.Clock, logger);
        var renewalMeter = new RenewalMeter(logger);
        Services = new LoopServices(node, new BackgroundTasks(wake, faults), dependencies.Clock, logger);
        Meter = new LoopMeter(dependencies.Events);
        GuardUpdater = new LeaseGuardUpdater(dependencies.Guard, BuildView, wake);
        Handlers = CreateEffectHandlers(Services, renewalMeter);
        Housekeepers = CreateHousekeepers(Services);
        Margins = new TimingMarginMonitor(Services, Meter);
        FenceEscalation = new FenceEscalation(
            dependencies.Postgres,
            dependencies.Guard,
            dependencies.AlarmClock,
            logger
        )
        {
            Kills = Services.Kills,
        };
        var executor = new DecisionExecutor(Handlers, FenceEscalation, Services);
        var publisher = new StatusPublisher(
            dependencies.StatusCache,
            dependencies.Identity,
            renewalMeter,
            Meter,
            faults,
            dependencies.Clock
        );
        Cycle = new Cycle(dependencies, Handlers, executor, Housekeepers, publisher, Services);
        WriteProber = new WriteProber(dependencies.Postgres, () => Cycle.LastView, dependencies.AlarmClock, Services);
        Scheduler = new CycleScheduler(dependencies, Cycle, wake, Services);
        StandbyPoller = new StandbyPoller(dependencies.Postgres, Cycle, Scheduler, Margins, Services);
        ConnectEvents(wake);
    }

    public LoopServices Services { get; }
    public LoopMeter Meter { get; }
    public LeaseGuardUpdater GuardUpdater { get; }
    public EffectHandlers Handlers { get; }
    public Housekeepers Housekeepers { get; }
    public TimingMarginMonitor Margins { get; }
    public FenceEscalation FenceEscalation { get; }
    public Cycle Cycle { get; }
    public WriteProber WriteProber { get; }
    public CycleScheduler Scheduler { get; }
    public StandbyPoller StandbyPoller { get; }

    /// <summary>Gives a component that is created before <see cref="Cycle"/> access to the current view.</summary>
    private NodeView BuildView() => Cycle.BuildView();

    private EffectHandlers CreateEffectHandlers(LoopServices loop, RenewalMeter renewalMeter)
    {
        var jobs = new JobRunner(
            _dependencies.Postgres,
            _dependencies.Peers,
            _dependencies.Scripts,
            _dependencies.Settings,
            _dependencies.Guard,
            loop
        )
        {
            GetGuardCommand = GuardUpdater.GetCommandForPrimary,
            Poolers = _dependencies.Poolers,
        };
        var failsafe = new FailsafeEffects(
            _dependencies.Peers,
            _dependencies.PromiseFile,
            loop.Node,
            loop.Background,
            _dependencies.Clock,
            loop.Logger
        );
        var history = new HistoryPublisher(_dependencies.Dcs, _dependencies.Postgres);
        return new EffectHandlers(
            new LockEffects(
                _dependencies.Dcs,
                history,
                renewalMeter,
                () => GuardUpdater.GetCommandForPrimary().ApplyTo(_dependencies.Guard),
                loop
            )
            {
                FloatingIp = _dependencies.FloatingIp,
            },
            new DcsRecordEffects(_dependencies.Dcs, _dependencies.Settings, loop),
            new RequestEffects(_dependencies.Dcs, _dependencies.Settings, _dependencies.Requests, failsafe, jobs, loop),
            failsafe,
            jobs,
            new PeerPoller(_dependencies.Peers, _dependencies.Postgres, loop)
        );
    }

    private Housekeepers CreateHousekeepers(LoopServices loop)
    {
        var callbacks = new CallbackDispatcher(_dependencies.Scripts, _dependencies.Settings, loop.Node);
        return new Housekeepers(
            callbacks,
            new HousekeepingRunner(_dependencies.Dcs, _dependencies.Postgres, _dependencies.Peers, callbacks, loop),
            new SyncReplicationManager(_dependencies.Dcs, _dependencies.Postgres, loop),
            new SlotMaintenance(_dependencies.Dcs, _dependencies.Postgres, loop),
            new NodeRecordSaver(_dependencies.NodeRecordFile, loop),
            new PromotionMonitor(_dependencies.Postgres, loop),
            new HostMonitor(
                _dependencies.Dcs,
                _dependencies.Peers,
                _dependencies.Postgres,
                _dependencies.AlarmClock,
                loop
            )
        );
    }

    private void ConnectEvents(WakeUp wake)
    {
        var node = Services.Node;
        var jobs = Handlers.Jobs;
        jobs.Changed += wake.Set;
        jobs.AboutToBecomeWritable += job => node.Apply(new AboutToBecomeWritable(job));
        jobs.Ended += OnJobEnded;
        jobs.Ended += (job, result, _) =>
            Services.Faults.Run("the response to a request", () => Handlers.Requests.OnJobEnded(job, result));
        node.EventApplied += (nodeEvent, _) => GuardUpdater.OnEventApplied(nodeEvent);
        node.EventApplied += (nodeEvent, _) => Margins.OnEventApplied(nodeEvent);
        _dependencies.Dcs.Changed += _ => wake.Set();
        _dependencies.Postgres.Changed += wake.Set;
        _dependencies.Requests.Enqueued += wake.Set;
        _dependencies.Guard.Changed += wake.Set;
        _dependencies.Poolers?.Changed += wake.Set;
    }

    private void OnJobEnded(JobSpec spec, JobResult result, TimeSpan duration)
    {
        var settings = Services.Node.State.Dcs.ShortTiming.ApplyTo(_dependencies.Settings.Current);
        var ended = new JobEnded(spec, result, settings, Instant.Now(Services.Clock), duration);
        Services.Node.Apply(ended);
        Cycle.OnJobEnded(ended);
        _dependencies.Postgres.RequestProbe();
    }
}
