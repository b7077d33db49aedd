using System.Text;
using HaAgent.Guard.Linux;

namespace HaAgent.Postgres.Processes;

/// <summary>Reads the output that was appended to a log file after <see cref="Begin"/> was called.</summary>
internal sealed class LogTail
{
    private const int MaxTailBytes = 16 * 1024;
    private const long RotationBytes = 10 * 1024 * 1024;

    private readonly string _path;
    private readonly long _startOffset;

    private LogTail(string path, long startOffset)
    {
        _path = path;
        _startOffset = startOffset;
    }

    /// <summary>
    /// Records the current end of the file, first creating the file if it is missing. A large file is renamed to
    /// <c>NAME.1</c> and replaced with an empty file. A symbolic link, a FIFO or another user's file is also replaced.
    /// </summary>
    /// <exception cref="IOException">The file cannot be created.</exception>
    /// <exception cref="UnauthorizedAccessException">The existing entry at the path cannot be removed.</exception>
    public static LogTail Begin(string path)
    {
        if (!OwnedFile.IsOwnedRegularFile(path))
        {
            File.Delete(path);
        }

        var length = File.Exists(path) ? new FileInfo(path).Length : 0;
        if (length > RotationBytes)
        {
            File.Move(path, path + ".1", overwrite: true);
            length = 0;
        }

        OwnedFile.EnsureExists(path);
        return new LogTail(path, length);
    }

    /// <summary>
    /// Returns the last part of a file. Returns an empty string if the path is not a regular file that this user owns.
    /// </summary>
    public static string ReadEnd(string path) => OwnedFile.IsOwnedRegularFile(path) ? new LogTail(path, 0).Read() : "";

    public string Read()
    {
        try
        {
            using var file = new FileStream(
                _path,
                FileMode.Open,
                FileAccess.Read,
                FileShare.ReadWrite | FileShare.Delete
            );
            file.Position = Math.Max(_startOffset, file.Length - MaxTailBytes);
            using var reader = new StreamReader(file, Encoding.UTF8);
            return reader.ReadToEnd().Trim();
        }
        catch (FileNotFoundException)
        {
            return "";
        }
    }
}
