using System.Text;
using HaAgent.Core.Model;
using HaAgent.Guard;

namespace HaAgent.Guarding;

/// <summary>
/// Ensures that a lease guard process monitors the deadline record. Adopts a running guard, and replaces one that has
/// exited or hangs.
/// </summary>
/// <remarks>
/// The supervisor has its own thread, because starting a process can be slow. The guard process outlives the agent, and
/// exits by itself when there is nothing left to guard.
/// </remarks>
internal sealed class GuardKeeper : IDisposable
{
    /// <summary>
    /// The guard is considered hung if it has not polled the record during this many consecutive on-time checks. Checks
    /// are counted instead of elapsed time, because after both processes were frozen either one may resume first.
    /// </summary>
    private const int LooksInVain = 5;

    /// <summary>A longer gap between two checks means that this thread was delayed. The count then restarts.</summary>
    private static readonly TimeSpan LateLook = TimeSpan.FromMilliseconds(1500);

    /// <summary>An existing guard is adopted only if it has polled the record within this time.</summary>
    private static readonly TimeSpan LookedWithin = TimeSpan.FromSeconds(5);

    /// <summary>How long a new guard may take until its first poll, allowing for a busy machine.</summary>
    private static readonly TimeSpan StartPatience = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan BetweenStarts = TimeSpan.FromMilliseconds(500);

    /// <summary>How often to check for a hung guard. The exit of a guard is detected immediately.</summary>
    private static readonly TimeSpan BetweenLooks = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan StartPollInterval = TimeSpan.FromMilliseconds(5);

    private readonly DeadlineWord _word;
    private readonly GuardStart _start;
    private readonly TimeProvider _clock;
    private readonly ILogger _log;
    private readonly ManualResetEventSlim _stop = new();
    private readonly Thread _thread;
    private long _missingSince;
    private volatile bool _speaksForTheNode;

    public GuardKeeper(DeadlineWord word, GuardStart start, TimeProvider clock, ILogger log)
    {
        _word = word;
        _start = start;
        _clock = clock;
        _log = log;
        _missingSince = Now.Ticks;
        _thread = new Thread(Keep) { IsBackground = true, Name = "haagent-guard-keeper" };
    }

    /// <summary>Raised on the supervisor thread when a guard starts monitoring or is lost.</summary>
    public event Action? Changed;

    /// <summary>Since when there has been no working guard; null while there is one.</summary>
    public Instant? MissingSince => Volatile.Read(ref _missingSince) is var ticks and not 0 ? new Instant(ticks) : null;

    private Instant Now => Instant.Now(_clock);

    /// <summary>
    /// Declares that the deadline record is up to date, because a lease was confirmed or no local server can accept
    /// writes. Other guards of this data directory are then terminated. Until then, an older guard that monitors a
    /// record in another run directory may know an earlier deadline.
    /// </summary>
    public void SpeaksForTheNode() => _speaksForTheNode = true;

    public void Start()
    {
        var self = Environment.ProcessId;
        _word.Agent = (self, GuardProcess.StartTicks(self));
        _thread.Start();
    }

    public void Dispose()
    {
        _stop.Set();
        if (_thread.IsAlive)
        {
            _thread.Join();
        }

        _stop.Dispose();
    }

    private void Keep()
    {
        GuardProcess? hung = null;
        var guard = Adopt();
        while (!_stop.IsSet)
        {
            guard ??= Replace();
            if (guard is null)
            {
                _stop.Wait(BetweenStarts);
                continue;
            }

            hung?.Kill(); // Kill the previous guard only now that its replacement is working.
            hung?.Dispose();
            hung = null;
            Report(present: true);
            if (Watch(guard))
            {
                continue; // The agent is shutting down.
            }

            hung = guard;
            guard = null;
            Report(present: false);
        }

        // If the record is disarmed, the guard is no longer needed. If it is armed, the guard must outlive the agent.
        if (_word.State == WordState.Disarmed)
        {
            guard?.Kill();
        }

        hung?.Dispose();
        guard?.Dispose();
    }

    private string DataDirectory => Encoding.UTF8.GetString(_word.DataDirectory());

    private GuardProcess? Adopt()
    {
        if (GuardProcess.TryHold(_word.GuardPid, _word.Path) is not { } found)
        {
            return null;
        }

        // A guard in an older mount namespace may see a different directory at this path, and would not find the
        // server.
        var seesOurDirectory = DirectoryMatch.SeesSameDirectory(found.Pid, DataDirectory);
        if (seesOurDirectory && _word.GuardVersion == DeadlineWord.ProtocolVersion && Looks(since: Now - LookedWithin))
        {
            GuardLog.Adopted(_log, found.Pid);
            return found;
        }

        found.Dispose(); // The unusable guard exits or is killed once the new guard is working.
        return null;
    }

    private GuardProcess? Replace()
    {
        var began = Now;
        if (_start.Start(_word.Path) is not { } started)
        {
            return null;
        }

        while (!_stop.IsSet && Now - began < StartPatience && started.IsAlive)
        {
            if (_word.GuardPid == started.Pid && Looks(since: began))
            {
                GuardLog.Started(_log, started.Pid, Now - began);
                return started;
            }

            _stop.Wait(StartPollInterval);
        }

        if (!_stop.IsSet)
        {
            GuardLog.StartFailed(_log, Now - began);
            _start.TakeTheOther();
        }

        started.Kill();
        started.Dispose();
        return null;
    }

    /// <summary>Returns false if the guard has exited or hangs, and true if the agent is shutting down.</summary>
    private bool Watch(GuardProcess guard)
    {
        var (seen, looked, inVain) = (_word.GuardLookedAt, Now, 0);
        var isAlone = false;
        while (!_stop.IsSet)
        {
            if (!isAlone && _speaksForTheNode)
            {
                isAlone = true;
                EndOthers(guard);
            }

            if (guard.WaitForExit(BetweenLooks))
            {
                GuardLog.Ended(_log, guard.Pid);
                return false;
            }

            var (now, latest) = (Now, _word.GuardLookedAt);
            inVain = latest != seen || now - looked > LateLook ? 0 : inVain + 1;
            (seen, looked) = (latest, now);
            if (inVain == LooksInVain)
            {
                GuardLog.Hangs(_log, guard.Pid, BetweenLooks * LooksInVain);
                return false;
            }
        }

        return true;
    }

    private void EndOthers(GuardProcess guard)
    {
        foreach (var other in GuardProcess.EndOthers(guard.Pid, _word.Path, DataDirectory))
        {
            GuardLog.OtherEnded(_log, other);
        }
    }

    private bool Looks(Instant since) => _word.GuardLookedAt / TimeSpan.NanosecondsPerTick >= since.Ticks;

    private void Report(bool present)
    {
        Volatile.Write(ref _missingSince, present ? 0 : Now.Ticks);
        Changed?.Invoke();
    }
}
