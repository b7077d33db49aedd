using System.Security.Cryptography;
using static HaAgent.Bench.Compare.Plans.PlanAction;
using static HaAgent.Bench.Compare.Plans.PlanTarget;

namespace HaAgent.Bench.Compare.Plans;

/// <summary>Derives a plan from a seed. The same seed yields the same plan in every process.</summary>
internal sealed class PlanGenerator
{
    /// <summary>Scripts often do not wait at all, so short delays are the most likely ones.</summary>
    private static readonly double[] Delays = [0, 0, 0, 0.2, 0.5, 1, 2, 4, 8, 12];

    private static readonly double[] ScriptGaps = [0, 0, 0, 0.1, 0.3, 1, 2, 5];
    private static readonly double[] FlapGaps = [0.5, 1, 2, 4, 6, 8, 12];
    private static readonly double[] BootGaps = [0, 2, 10, 30];

    /// <summary>Combinations that are known to be difficult, and that independent draws would rarely produce.</summary>
    private static readonly PlanStep[][] Combinations =
    [
        [new(StopEtcd, Cluster, DurationSeconds: 28), new(KillAgent, FirstPrimary, 25)],
        [new(HangWalReceiver, Standby), new(KillAgentAndServer, FirstPrimary, 1)],
        [new(HangAllServerProcesses, Primary), new(HangAllServerProcesses, Primary, 10)],
        [new(Switchover, Primary), new(Switchover, Primary)],
        [new(Crash, Primary), new(CrashAndPreventStart, Primary)],
        [new(HangPostmaster, Standby), new(LoseHost, Primary, 30)],
        [new(Pause, Cluster, DurationSeconds: 25), new(WipeEtcd, Cluster, 5, 0), new(RestartAgent, FirstPrimary, 3)],
        [new(Switchover, Primary), new(CopyDataDirectories, Cluster, 8)],
    ];

    private readonly PlanMix _mix;
    private readonly Random _random;
    private readonly PlanSettings _settings;
    private readonly List<PlanStep> _steps = [];

    private PlanGenerator(PlanMix mix, int seed)
    {
        // Random yields correlated sequences for consecutive seeds, so the seed is scrambled first.
        _random = new Random(BitConverter.ToInt32(SHA256.HashData([(byte)mix, .. BitConverter.GetBytes(seed)])));
        _mix = mix;
        _settings = DrawSettings();
    }

    public static ComparePlan Generate(PlanMix mix, int seed)
    {
        var generator = new PlanGenerator(mix, seed);
        if (mix == PlanMix.Hard)
        {
            generator.DrawHardSteps();
        }
        else
        {
            generator.DrawOrdinarySteps();
        }

        return new ComparePlan(mix, seed, generator._settings, generator._steps);
    }

    private PlanSettings DrawSettings()
    {
        var usesTakeover = _mix == PlanMix.Takeover;
        var mode = Pick(usesTakeover ? [PlanMode.Synchronous, PlanMode.Strict] : Enum.GetValues<PlanMode>());
        var settings = new PlanSettings(Members: IsOneIn(3) ? 2 : 3, mode)
        {
            UsesTakeover = usesTakeover,
            UsesFailsafe = IsOneIn(2),
            UsesRewind = !IsOneIn(5),
            UsesArchive = IsOneIn(2),
            HasDefaultTiming = IsOneIn(5),
            EtcdLeader = IsOneIn(3) ? null : _random.Next(3),
        };
        return _mix != PlanMix.Defaults
            ? settings
            : new PlanSettings(settings.Members, PlanMode.Synchronous)
            {
                UsesDefaults = true,
                HasDefaultTiming = true,
                UsesArchive = settings.UsesArchive,
                EtcdLeader = settings.EtcdLeader,
            };
    }

    private void DrawOrdinarySteps()
    {
        var count = _random.Next(1, 4);
        while (_steps.Count < count)
        {
            var isTakeoverOpening = _mix == PlanMix.Takeover && _steps.Count == 0;
            var choices = ActionCatalog
                .All.Where(traits => IsPossible(traits.Action))
                .Where(traits => !isTakeoverOpening || CanCauseTakeover(traits))
                .SelectMany(traits => Enumerable.Repeat(traits, traits.Weight));
            var step = DrawStep(Pick([.. choices]), mayLast: _steps.Count == count - 1);
            Add(isTakeoverOpening ? step with { Target = Primary } : step);
            AddLossAfterBadLink(count);
        }
    }

    private void DrawHardSteps()
    {
        if (IsOneIn(4))
        {
            Array.ForEach(Pick(Combinations), step => Add(step with { Overlaps = true }));
        }

        var count = _random.Next(2, 5);
        while (_steps.Count < count)
        {
            var traits = Pick([.. ActionCatalog.All.Where(traits => IsPossible(traits.Action))]);
            Add(DrawStep(traits, mayLast: true) with { Overlaps = true });
            AddLossAfterBadLink(count);
        }
    }

    private void Add(PlanStep step) =>
        _steps.Add(_steps.Count == 0 ? step with { DelaySeconds = 0, Overlaps = false } : step);

    /// <summary>A bad link is often the first sign of a host that is about to fail.</summary>
    private void AddLossAfterBadLink(int count)
    {
        var previous = _steps[^1];
        if (_steps.Count == count || previous.Action.GetTraits().Area != ActionArea.Link || !IsOneIn(2))
        {
            return;
        }

        var loss = DrawStep(LoseHost.GetTraits(), mayLast: _steps.Count == count - 1);
        var delay = _random.Next(1, (previous.DurationSeconds ?? _settings.TtlSeconds) + 1);
        Add(loss with { Target = SameHost, DelaySeconds = delay, Overlaps = true });
    }

    private static bool CanCauseTakeover(ActionTraits traits) =>
        traits.Area == ActionArea.Link || traits.Action is LoseHost or FreezeHost or ReplaceDisk;

    private bool IsPossible(PlanAction action)
    {
        var needsEtcdMembers = action is LoseEtcdMember or ReplaceEtcdMember or RestoreEtcdOnOneHost or ForceNewEtcd;
        if (needsEtcdMembers && _settings.EtcdLeader is null)
        {
            return false;
        }

        if (RebuildsEtcd(action))
        {
            return !_steps.Exists(step => RebuildsEtcd(step.Action));
        }

        return action switch
        {
            // No agent could keep a commit of which both copies are destroyed.
            ReplaceDisk => !_steps.Exists(step => step.Action == ReplaceDisk),
            ChangeMode => !_settings.UsesTakeover && !_settings.UsesDefaults,
            _ => true,
        };

        static bool RebuildsEtcd(PlanAction action) => action.ReplacesEtcd() || action == ReplaceEtcdMember;
    }

    private PlanStep DrawStep(ActionTraits traits, bool mayLast)
    {
        var lasts = traits.End == ActionEnd.MayLast && mayLast && IsOneIn(3);

        // About half of the faults outlast the lease.
        int? duration = traits.End == ActionEnd.AtOnce || lasts ? null : _random.Next(2, 2 * _settings.TtlSeconds);
        var step = new PlanStep(traits.Action, Pick(traits.Targets), Pick(Delays), duration);
        var mode = _steps.FindLast(earlier => earlier.NewMode is not null)?.NewMode ?? _settings.Mode;
        return traits.Action switch
        {
            Flap => step with { GapSeconds = Pick(FlapGaps) },
            LosePackets => step with { Amount = _random.Next(10, 41) },
            LoseAllHosts => step with { GapSeconds = Pick(BootGaps) },
            RestartByHand or PromoteByHand => step with { GapSeconds = Pick(ScriptGaps) },
            ChangeParameter => step with { GapSeconds = Pick(ScriptGaps), Amount = Pick([80, 120]) },
            ChangeMode => step with { NewMode = Pick([.. Enum.GetValues<PlanMode>().Except([mode])]) },
            _ => step,
        };
    }

    private bool IsOneIn(int count) => _random.Next(count) == 0;

    private T Pick<T>(T[] choices) => choices[_random.Next(choices.Length)];
}
