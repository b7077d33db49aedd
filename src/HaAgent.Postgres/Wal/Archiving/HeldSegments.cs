using HaAgent.Model.Server;
using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Linux;
using HaAgent.Postgres.Wal.Files;
using Microsoft.Win32.SafeHandles;

namespace HaAgent.Postgres.Wal.Archiving;

/// <summary>Keeps the content of WAL segments readable after a checkpoint has removed or recycled them.</summary>
/// <remarks>
/// An open file survives its removal. A recycled file keeps its content until the server writes that far, so it is
/// copied only shortly before that. The links of <see cref="KeptWalDirectory"/> cannot be used here, because a running
/// server could recycle one at the moment at which it is created. Methods block on the disk.
/// </remarks>
internal sealed class HeldSegments : IDisposable
{
    /// <summary>How many segments ahead of the server are copied. It can write them all between two checks.</summary>
    private const ulong Lookahead = 4;

    /// <summary>PostgreSQL removes leftover files with this prefix after a crash.</summary>
    private const string TemporaryName = "xlogtemp.haagent-held";

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>An open file keeps its disk space, so an outage of the archive must not keep it open.</summary>
    private static readonly TimeSpan MaxHoldTime = TimeSpan.FromMinutes(10);

    private readonly string _walDirectory;
    private readonly TimeProvider _clock;
    private readonly ITimer _timer;
    private readonly Lock _gate = new();
    private readonly Dictionary<string, SafeFileHandle> _files = [];

    /// <summary>The names of the held files that are still the server's own.</summary>
    private readonly Dictionary<FileIdentity, string> _originals = [];

    private long _heldSince;

    /// <summary>The bytes left for copies, which may take half of the free space; null before the first copy.</summary>
    private long? _room;

    public HeldSegments(string walDirectory, TimeProvider clock)
    {
        _walDirectory = walDirectory;
        _clock = clock;
        _timer = clock.CreateTimer(_ => Check(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public List<string> GetNames()
    {
        lock (_gate)
        {
            return [.. _files.Keys];
        }
    }

    /// <summary>Holds these segments instead of the earlier ones. Skips a file that cannot be opened.</summary>
    public void Hold(IEnumerable<string> names)
    {
        lock (_gate)
        {
            Release();
            foreach (var name in names)
            {
                var path = Path.Combine(_walDirectory, name);
                if (
                    OptionalRead.Run(() => File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete)) is
                    { } file
                )
                {
                    _files[name] = file;
                    _originals[UnixFileSystem.GetIdentity(path)] = name;
                }
            }

            _heldSince = _clock.GetTimestamp();
            _timer.Change(CheckInterval, Timeout.InfiniteTimeSpan);
        }
    }

    public void Release()
    {
        lock (_gate)
        {
            foreach (var file in _files.Values)
            {
                file.Dispose();
            }

            _files.Clear();
            _originals.Clear();
            _room = null;
        }
    }

    /// <summary>Reads from a segment, whether or not it is held. Returns null if the bytes are missing.</summary>
    public byte[]? Read(string name, long offset, int length)
    {
        lock (_gate)
        {
            return _files.TryGetValue(name, out var file)
                ? WalPageReader.Read(file, offset, length)
                : WalPageReader.Read(Path.Combine(_walDirectory, name), offset, length);
        }
    }

    public void Dispose()
    {
        _timer.Dispose();

        // A check may hold the lock while the disk hangs, which must not delay the exit of the agent.
        if (_gate.TryEnter())
        {
            Release();
            _gate.Exit();
        }
    }

    private void Check()
    {
        lock (_gate)
        {
            if (_files.Count == 0 || _clock.GetElapsedTime(_heldSince) >= MaxHoldTime)
            {
                Release();
                return;
            }

            // A segment that cannot be copied is overwritten, and then fails its verification.
            OptionalRead.Run(CopyNextSegments);
            _timer.Change(CheckInterval, Timeout.InfiniteTimeSpan);
        }
    }

    /// <returns>Whether the current segment of the server was found.</returns>
    private bool CopyNextSegments()
    {
        if (WalPageReader.FindLast(_walDirectory, systemIdentifier: null) is not { } current)
        {
            return false;
        }

        for (var ahead = 1UL; ahead <= Lookahead; ahead++)
        {
            var next = UnixFileSystem.GetIdentity(current.GetSegmentPath(current.Start + (ahead * current.Size)));
            if (next.IsKnown && _originals.Remove(next, out var name))
            {
                ReplaceWithCopy(name, (int)current.Size);
            }
        }

        return true;
    }

    private void ReplaceWithCopy(string name, int size)
    {
        const int BufferSize = 1 << 20;
        _room = (_room ?? new DriveInfo(_walDirectory).AvailableFreeSpace / 2) - size;
        if (_room < 0)
        {
            return;
        }

        var path = Path.Combine(_walDirectory, TemporaryName);
        var copy = File.OpenHandle(path, FileMode.Create, FileAccess.ReadWrite, FileShare.Delete);
        try
        {
            File.Delete(path);
            for (var offset = 0; offset < size; offset += BufferSize)
            {
                RandomAccess.Write(copy, Read(name, offset, BufferSize), offset);
            }

            (_files[name], copy) = (copy, _files[name]);
        }
        finally
        {
            copy.Dispose();
        }
    }
}
