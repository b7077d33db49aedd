using HaAgent.Configuration.Options;
using HaAgent.Platform.Linux;
using Serilog;
using Serilog.Core;
using Serilog.Events;
using Serilog.Formatting;

namespace HaAgent.Hosting.Logging;

/// <summary>
/// Writes <c>patroni.log</c> through Serilog's file sink, and rotates it to <c>patroni.log.1</c> and so on.
/// </summary>
/// <param name="options">The log settings, in which <c>log.dir</c> must be set.</param>
/// <param name="logWarning">Logs a warning about the file. The delegate must not wait for this sink.</param>
/// <remarks>
/// This class rotates the file itself, because Serilog's rotation uses different file names. The file is checked before
/// each write, and is reopened if it was moved, removed or truncated, or if the last write failed.
/// </remarks>
internal sealed class LogFile(LogOptions options, ITextFormatter format, Action<string> logWarning)
    : ILogEventSink,
        IDisposable
{
    private readonly string _path = Path.Join(options.Directory, "patroni.log");
    private readonly RenderedLine _line = new();
    private Logger? _fileLogger;
    private long _length;
    private long _rotationSize = options.FileCount > 0 && options.FileSize > 0 ? options.FileSize : long.MaxValue;
    private bool _hasPartialLine;
    private bool _hasRotationFailed;

    /// <exception cref="AggregateException">The record could not be written.</exception>
    public void Emit(LogEvent logEvent)
    {
        _line.Render(logEvent, format);
        try
        {
            if (_fileLogger is null || GetFileLength() != _length)
            {
                Open();
            }

            if (_length > 0 && _length + _line.ByteCount + (_hasPartialLine ? 1 : 0) > _rotationSize)
            {
                Rotate();
            }

            if (_hasPartialLine)
            {
                _line.PrependLineBreak();
            }

            _fileLogger!.Write(logEvent); // Opened above.
            _length += _line.ByteCount;
            _hasPartialLine = false;
        }
        catch
        {
            Close();
            throw;
        }
    }

    public void Dispose() => Close();

    /// <summary>Returns the length in bytes, or -1 if the file does not exist.</summary>
    private long GetFileLength()
    {
        var file = new FileInfo(_path);
        if (file.LinkTarget is not null)
        {
            // Not null, because the file is a link.
            file = (FileInfo)file.ResolveLinkTarget(returnFinalTarget: true)!;
        }

        return file.Exists ? file.Length : -1;
    }

    private void Open()
    {
        Close();
        if (OwnedFile.IsUntrustedLinkOrSpecialFile(_path))
        {
            throw new IOException($"{_path} is a hard link, or a link or FIFO of another user. Remove it");
        }

        _fileLogger = new LoggerConfiguration()
            .MinimumLevel.Is(LevelAlias.Minimum)
            .AuditTo.File(_line, _path) // Unlike WriteTo, AuditTo throws if a write fails.
            .CreateLogger();
        if (options.Mode is { } mode)
        {
            try
            {
                File.SetUnixFileMode(_path, mode);
            }
            catch (UnauthorizedAccessException)
            {
                // Another user owns the file, so its mode cannot be changed.
            }
        }

        _length = GetFileLength();
        _hasPartialLine = EndsWithPartialLine();
    }

    private void Close()
    {
        try
        {
            _fileLogger?.Dispose();
        }
        catch (IOException)
        {
            // Dispose retries the last failed write. That failure was already reported.
        }

        _fileLogger = null;
    }

    /// <summary>
    /// Whether the last line is incomplete, which happens if the disk was full or the agent was killed.
    /// </summary>
    private bool EndsWithPartialLine()
    {
        if (_length <= 0)
        {
            return false;
        }

        try
        {
            using var reader = File.OpenHandle(
                _path,
                FileMode.Open,
                FileAccess.Read,
                FileShare.ReadWrite | FileShare.Delete
            );
            var last = new byte[1];
            return RandomAccess.Read(reader, last, _length - 1) == 1 && last[0] != '\n';
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or NotSupportedException)
        {
            return false; // Appending to a partial line is better than losing the record.
        }
    }

    private void Rotate()
    {
        try
        {
            for (var number = options.FileCount - 1; number >= 1; number--)
            {
                if (File.Exists(GetRotatedPath(number)))
                {
                    File.Move(GetRotatedPath(number), GetRotatedPath(number + 1), overwrite: true);
                }
            }

            File.Move(_path, GetRotatedPath(1), overwrite: true);
            _rotationSize = options.FileSize;
            _hasRotationFailed = false;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Keep writing to the oversized file. Even a failed attempt can renumber the old files and overwrite the
            // oldest, so do not retry until the file has grown by another log.file_size.
            _rotationSize = _length + options.FileSize;
            if (!_hasRotationFailed)
            {
                _hasRotationFailed = true;
                logWarning(
                    $"{_path} cannot be rotated and grows beyond log.file_size ({e.Message.TrimEnd('.')}). Let the agent's user rename files in log.dir"
                );
            }

            return;
        }

        Open();
    }

    private string GetRotatedPath(int number) => $"{_path}.{number}";
}
