using System.Runtime.InteropServices;
using System.Text;

namespace HaAgent.Testing.Processes;

/// <summary>One end of a named pipe. Opening, reading and writing never block.</summary>
public sealed partial class Fifo : IDisposable
{
    private const int WriteOnly = 0x1;
    private const int ReadAndWrite = 0x2;
    private const int NonBlocking = 0x800;
    private const int CloseOnExec = 0x80000;
    private const uint OwnerOnly = 0x180; // 0600
    private const int Eagain = 11;

    private readonly string _path;
    private int _descriptor;

    private Fifo(string path, int file) => (_path, _descriptor) = (path, file);

    /// <summary>Creates a named pipe that <see cref="ServiceUser"/> owns.</summary>
    public static void Create(string path)
    {
        if (mkfifo(path, OwnerOnly) != 0)
        {
            throw CreateException("mkfifo", path);
        }

        ServiceUser.TakeOwnership(path);
    }

    /// <summary>Opens the write end of a pipe.</summary>
    /// <exception cref="IOException">No process has the pipe open for reading.</exception>
    public static Fifo OpenForWriting(string path) =>
        open(path, WriteOnly | NonBlocking | CloseOnExec) is >= 0 and var file
            ? new Fifo(path, file)
            : throw CreateException("open", path);

    /// <summary>Opens the read end of a pipe. From then on, a writer can open the pipe without blocking.</summary>
    public static Fifo OpenForReading(string path) =>
        open(path, ReadAndWrite | NonBlocking | CloseOnExec) is >= 0 and var file
            ? new Fifo(path, file)
            : throw CreateException("open", path);

    /// <summary>Returns everything that was written since the last call, decoded as ASCII.</summary>
    public string ReadAll()
    {
        var text = new StringBuilder();
        var buffer = new byte[4096];
        while (read(_descriptor, ref buffer[0], buffer.Length) is > 0 and var count)
        {
            text.Append(Encoding.ASCII.GetString(buffer, 0, (int)count));
        }

        return Marshal.GetLastPInvokeError() == Eagain ? text.ToString() : throw CreateException("read", _path);
    }

    /// <summary>
    /// Writes to the pipe. Returns false if the pipe is full, in which case a blocking writer would wait.
    /// </summary>
    public bool TryWrite(ReadOnlySpan<byte> bytes)
    {
        if (write(_descriptor, bytes, bytes.Length) == bytes.Length)
        {
            return true;
        }

        return Marshal.GetLastPInvokeError() == Eagain ? false : throw CreateException("write", _path);
    }

    /// <summary>Writes newlines until the pipe is completely full.</summary>
    public void Fill()
    {
        var block = new byte[4096]; // PIPE_BUF, the largest atomic write
        block.AsSpan().Fill((byte)'\n');
        while (TryWrite(block)) { }

        while (TryWrite("\n"u8)) { }
    }

    public void Dispose()
    {
        if (_descriptor >= 0)
        {
            _ = close(_descriptor); // nothing is buffered, so an error loses no data
            _descriptor = -1;
        }
    }

    private static IOException CreateException(string call, string path) =>
        new($"{call} {path}: {Marshal.GetLastPInvokeErrorMessage()}");

#pragma warning disable IDE1006 // named as in libc
    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int mkfifo(string path, uint mode);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int open(string path, int flags);

    [LibraryImport("libc", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial nint write(int file, ReadOnlySpan<byte> bytes, nint count);

    [LibraryImport("libc", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial nint read(int file, ref byte bytes, nint count);

    [LibraryImport("libc", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int close(int file);
#pragma warning restore IDE1006
}
