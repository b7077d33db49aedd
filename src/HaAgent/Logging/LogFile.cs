using System.Globalization;
using HaAgent.Configuration.Options;
using HaAgent.Guard;
using Serilog;
using Serilog.Core;
using Serilog.Events;
using Serilog.Formatting;

namespace HaAgent.Logging;

/// <summary><c>patroni.log</c> in a directory, written by Serilog's file sink and rotated to <c>patroni.log.1</c> and on.</summary>
/// <remarks>
/// Serilog's own rotation uses other names. The file is checked before each line. So if it was moved away, removed or truncated, the log
/// continues as a reader of the file expects. After a failure the file is opened again.
/// </remarks>
/// <param name="options">With a directory.</param>
/// <param name="tell">Writes messages about the file to the log. It must not wait for this sink.</param>
internal sealed class LogFile(LogOptions options, ITextFormatter format, Action<string> tell)
    : ILogEventSink,
        IDisposable
{
    private readonly string _path = Path.Join(options.Directory, "patroni.log");
    private readonly RenderedLine _line = new();
    private Logger? _file;
    private long _length;
    private long _limit = options.FileCount > 0 && options.FileSize > 0 ? options.FileSize : long.MaxValue;
    private bool _isTorn;
    private bool _isRotationRefused;

    /// <exception cref="AggregateException">It could not be written.</exception>
    public void Emit(LogEvent logEvent)
    {
        _line.Render(logEvent, format);
        try
        {
            if (_file is null || Length() != _length)
            {
                Open();
            }

            if (_length > 0 && _length + _line.Bytes + (_isTorn ? 1 : 0) > _limit)
            {
                Rotate();
            }

            if (_isTorn)
            {
                _line.BeginAnew();
            }

            _file!.Write(logEvent); // opened above
            _length += _line.Bytes;
            _isTorn = false;
        }
        catch
        {
            Close();
            throw;
        }
    }

    public void Dispose() => Close();

    /// <summary>-1 without a file.</summary>
    private long Length()
    {
        var file = new FileInfo(_path);
        if (file.LinkTarget is not null)
        {
            file = (FileInfo)file.ResolveLinkTarget(returnFinalTarget: true)!; // it is a link
        }

        return file.Exists ? file.Length : -1;
    }

    private void Open()
    {
        Close();
        if (OwnFile.IsUntrustedLink(_path))
        {
            throw new IOException($"{_path} is a hard link, or a link or FIFO of another user: remove it");
        }

        _file = new LoggerConfiguration()
            .MinimumLevel.Is(LevelAlias.Minimum)
            .AuditTo.File(_line, _path) // the form that tells of a failure
            .CreateLogger();
        if (options.Mode is { } mode)
        {
            try
            {
                File.SetUnixFileMode(_path, mode);
            }
            catch (UnauthorizedAccessException)
            {
                // Somebody else has created the file, so its mode is not changed.
            }
        }

        _length = Length();
        _isTorn = EndsTorn();
    }

    private void Close()
    {
        try
        {
            _file?.Dispose();
        }
        catch (IOException)
        {
            // It tries once more to write the last lines. Their failure was reported when it happened.
        }

        _file = null;
    }

    /// <summary>Whether its last line is incomplete, because the disk was full or the agent was killed.</summary>
    private bool EndsTorn()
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
            return false; // a line that continues another one is better than no line
        }
    }

    private void Rotate()
    {
        try
        {
            for (var number = options.FileCount - 1; number >= 1; number--)
            {
                if (File.Exists(Numbered(number)))
                {
                    File.Move(Numbered(number), Numbered(number + 1), overwrite: true);
                }
            }

            File.Move(_path, Numbered(1), overwrite: true);
            _limit = options.FileSize;
            _isRotationRefused = false;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A log that is too long is better than none. Each try may rename some of the old files, so the next one comes when the file has
            // grown as much again.
            _limit = _length + options.FileSize;
            if (!_isRotationRefused)
            {
                _isRotationRefused = true;
                tell(
                    $"{_path} cannot be rotated and grows beyond log.file_size ({e.Message.TrimEnd('.')}): "
                        + "let the agent's user rename files in log.dir"
                );
            }

            return;
        }

        Open();
    }

    private string Numbered(int number) => string.Create(CultureInfo.InvariantCulture, $"{_path}.{number}");
}
