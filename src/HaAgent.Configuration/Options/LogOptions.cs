using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using Microsoft.Extensions.Logging;

namespace HaAgent.Configuration.Options;

/// <summary>An attribute of a log record, and its key in JSON output.</summary>
public sealed record LogAttribute(string Name, string OutputKey);

/// <summary>The <c>log</c> section.</summary>
public sealed record LogOptions
{
    public const string DefaultFormat = "%(asctime)s %(levelname)s: %(message)s";

    private const int DefaultMaxQueueSize = 1000;
    private const long DefaultFileSize = 25_000_000;
    private const int DefaultFileCount = 4;
    private const int MaxFileMode = 0b111_111_111;

    public bool IsJson { get; init; }
    public LogLevel Level { get; init; } = LogLevel.Information;

    /// <summary>
    /// Whether stack traces are logged only if <see cref="Level"/> is Debug. If false, every error includes its stack
    /// trace.
    /// </summary>
    public bool TracebackAtDebugOnly { get; init; }

    /// <summary>
    /// The printf-style format of plain output, with Python logging attributes such as <c>%(message)s</c>.
    /// </summary>
    public string Format { get; init; } = DefaultFormat;

    /// <summary>The attributes of JSON output. If empty, the attributes in <see cref="Format"/> are used.</summary>
    public ImmutableArray<LogAttribute> Attributes { get; init; } = [];

    /// <summary>A strftime format; null for <c>YYYY-MM-DD HH:MM:SS,mmm</c>.</summary>
    public string? DateFormat { get; init; }

    /// <summary>Fields that are added to each record of JSON output.</summary>
    public JsonObject StaticFields { get; init; } = [];

    /// <summary>The maximum number of records waiting to be written. Further records are dropped and counted.</summary>
    public int MaxQueueSize { get; init; } = DefaultMaxQueueSize;

    /// <summary>The directory of the log file; null to log to standard error.</summary>
    public string? Directory { get; init; }

    /// <summary>The size in bytes at which the log file is rotated; 0 disables rotation.</summary>
    public long FileSize { get; init; } = DefaultFileSize;

    /// <summary>The number of rotated files to keep; 0 disables rotation.</summary>
    public int FileCount { get; init; } = DefaultFileCount;

    /// <summary>The permissions of the log file; null for 0666 minus the umask.</summary>
    public UnixFileMode? Mode { get; init; }

    /// <summary>The levels of individual loggers, by Patroni module name or HaAgent category.</summary>
    public ImmutableDictionary<string, LogLevel> Loggers { get; init; } = ImmutableDictionary<string, LogLevel>.Empty;

    public bool DeduplicateHeartbeats { get; init; }

    /// <summary>Warnings about invalid values. Each warning names the value that is used instead.</summary>
    public ImmutableArray<string> Notices { get; init; } = [];

    public static LogOptions Read(JsonObject root)
    {
        var section = root["log"] as JsonObject ?? [];
        var notices = ImmutableArray.CreateBuilder<string>();
        var type = ValueParsers.GetText(section["type"])?.ToLowerInvariant();
        var isJson = type == "json";
        if (type is not (null or "" or "plain" or "json"))
        {
            notices.Add($"log.type = '{type}': expected plain or json; plain is used.");
        }

        var (format, attributes) = LogFormats.Read(section["format"], isJson, notices);
        return new LogOptions
        {
            IsJson = isJson,
            Level = ReadLevel(section["level"], LogLevel.Information, "log.level", notices),
            TracebackAtDebugOnly = ValueParsers.GetText(section["traceback_level"])?.ToUpperInvariant() == "DEBUG",
            Format = format,
            Attributes = attributes,
            DateFormat = ValueParsers.GetText(section["dateformat"]) is { Length: > 0 } dateFormat ? dateFormat : null,
            StaticFields = section["static_fields"]?.DeepClone() as JsonObject ?? [],
            MaxQueueSize = (int)
                Math.Clamp(ValueParsers.ParseInteger(section["max_queue_size"]) ?? DefaultMaxQueueSize, 1, 1_000_000),
            Directory = ValueParsers.GetText(section["dir"]) is { Length: > 0 } directory ? directory : null,
            FileSize = Math.Max(ValueParsers.ParseInteger(section["file_size"]) ?? DefaultFileSize, 0),
            FileCount = (int)Math.Clamp(ValueParsers.ParseInteger(section["file_num"]) ?? DefaultFileCount, 0, 10_000),
            Mode = ValueParsers.ParseInteger(section["mode"]) is { } mode and >= 0 and <= MaxFileMode
                ? (UnixFileMode)mode
                : null,
            Loggers = ReadLoggerLevels(section["loggers"] as JsonObject, notices),
            DeduplicateHeartbeats = ValueParsers.ParseBool(section["deduplicate_heartbeat_logs"]) ?? false,
            Notices = notices.ToImmutable(),
        };
    }

    private static ImmutableDictionary<string, LogLevel> ReadLoggerLevels(
        JsonObject? loggers,
        ImmutableArray<string>.Builder notices
    ) =>
        (loggers ?? []).ToImmutableDictionary(
            pair => pair.Key,
            pair => ReadLevel(pair.Value, LogLevel.Information, "log.loggers." + pair.Key, notices)
        );

    private static LogLevel ReadLevel(
        JsonNode? node,
        LogLevel defaultLevel,
        string setting,
        ImmutableArray<string>.Builder notices
    )
    {
        var text = ValueParsers.GetText(node);
        switch (text?.ToUpperInvariant())
        {
            case null or "":
                return defaultLevel;
            case "DEBUG":
                return LogLevel.Debug;
            case "INFO":
                return LogLevel.Information;
            case "WARN" or "WARNING":
                return LogLevel.Warning;
            case "ERROR":
                return LogLevel.Error;
            case "FATAL" or "CRITICAL":
                return LogLevel.Critical;
            default:
                notices.Add($"{setting} = '{text}': expected DEBUG, INFO, WARNING, ERROR or CRITICAL; INFO is used.");
                return defaultLevel;
        }
    }
}
