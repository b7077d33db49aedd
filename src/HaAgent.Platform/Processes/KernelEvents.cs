using System.Runtime.InteropServices;
using HaAgent.Platform.Linux;

namespace HaAgent.Platform.Processes;

/// <summary>A dedicated thread that polls descriptors for process exits (pidfd) and file changes (inotify).</summary>
/// <remarks>
/// Callbacks run on this thread and must only set flags or complete tasks. The thread performs no disk I/O, so a hung
/// disk cannot block it.
/// </remarks>
public sealed class KernelEvents : IDisposable
{
    private readonly Lock _gate = new();
    private readonly List<Registration> _registrations = [];
    private readonly int _wakeDescriptor;
    private readonly Thread _thread;
    private volatile bool _stopping;

    public KernelEvents()
    {
        _wakeDescriptor = Libc.eventfd(0, Libc.O_CLOEXEC | Libc.O_NONBLOCK);
        if (_wakeDescriptor < 0)
        {
            throw new IOException($"eventfd failed: {Marshal.GetLastPInvokeErrorMessage()}");
        }

        _thread = new Thread(Run) { IsBackground = true, Name = "postgres-events" };
        _thread.Start();
    }

    /// <summary>
    /// Invokes the callback whenever the descriptor is readable, until the returned registration is disposed.
    /// </summary>
    /// <param name="once">
    /// Whether to stop after the first event. A pidfd needs this, because it stays readable after its process has
    /// exited.
    /// </param>
    public IDisposable RegisterReadCallback(SafeHandle descriptor, bool once, Action callback)
    {
        var registration = new Registration(this, descriptor, once, callback);
        lock (_gate)
        {
            _registrations.Add(registration);
        }

        Wake();
        return registration;
    }

    public void Dispose()
    {
        _stopping = true;
        Wake();
        _thread.Join();
        _ = Libc.close(_wakeDescriptor);
    }

    private void Run()
    {
        var watched = new List<Registration>();
        while (!_stopping)
        {
            watched.Clear();
            lock (_gate)
            {
                _registrations.RemoveAll(registration => registration.ReleaseIfDone());
                watched.AddRange(_registrations);
            }

            PollAndDispatch(watched);
        }

        lock (_gate)
        {
            _registrations.ForEach(registration => registration.Dispose());
            _registrations.RemoveAll(registration => registration.ReleaseIfDone());
        }
    }

    private unsafe void PollAndDispatch(List<Registration> watched)
    {
        var polls = new PollFd[watched.Count + 1];
        polls[0] = new PollFd { Descriptor = _wakeDescriptor, Events = Libc.POLLIN };
        for (var i = 0; i < watched.Count; i++)
        {
            polls[i + 1] = new PollFd { Descriptor = watched[i].Descriptor, Events = Libc.POLLIN };
        }

        var timeoutMs = watched.Exists(registration => registration.Descriptor < 0) ? PidFd.ExitCheckIntervalMs : -1;
        fixed (PollFd* first = polls)
        {
            if (Libc.poll(first, (nuint)polls.Length, timeoutMs) < 0)
            {
                return; // interrupted by a signal
            }
        }

        if (polls[0].ReturnedEvents != 0)
        {
            ulong count;
            _ = Libc.read(_wakeDescriptor, &count, sizeof(ulong));
        }

        for (var i = 0; i < watched.Count; i++)
        {
            if (polls[i + 1].ReturnedEvents != 0 || watched[i].UnpollableProcess?.WaitForExit(TimeSpan.Zero) == true)
            {
                watched[i].Fire();
            }
        }
    }

    private unsafe void Wake()
    {
        ulong one = 1;
        _ = Libc.write(_wakeDescriptor, &one, sizeof(ulong));
    }

    private sealed class Registration : IDisposable
    {
        private readonly KernelEvents _owner;
        private readonly SafeHandle _handle;
        private readonly bool _once;
        private readonly Action _callback;
        private readonly bool _referenced;
        private volatile bool _done;

        public Registration(KernelEvents owner, SafeHandle handle, bool once, Action callback)
        {
            _owner = owner;
            _handle = handle;
            _once = once;
            _callback = callback;
            // Keep the descriptor open while the thread may poll it, so that its number cannot be reused.
            handle.DangerousAddRef(ref _referenced);
        }

        /// <summary>The handle, if it refers to a process whose exit poll(2) cannot report.</summary>
        public PidFd? UnpollableProcess => PidFd.IsPollable ? null : _handle as PidFd;

        /// <summary>The descriptor for poll(2), which ignores -1.</summary>
        public int Descriptor => UnpollableProcess is null ? (int)_handle.DangerousGetHandle() : -1;

        public void Fire()
        {
            if (_done)
            {
                return;
            }

            // Never assign false here, because Dispose may be setting the flag on another thread.
            if (_once)
            {
                _done = true;
            }

            _callback();
        }

        public bool ReleaseIfDone()
        {
            if (_done && _referenced)
            {
                _handle.DangerousRelease();
            }

            return _done;
        }

        public void Dispose()
        {
            if (!_done)
            {
                _done = true;
                _owner.Wake();
            }
        }
    }
}
