using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Postgres.FileSystem;

namespace HaAgent.Postgres.Settings;

/// <summary>
/// The section <c>haagent.diverged_wal</c> of the local configuration. It controls how WAL that the leader lacks is
/// saved before a rewind or a removal of the data directory.
/// </summary>
/// <param name="Directory"><c>dir</c>, an absolute path. Null selects the default location.</param>
/// <param name="MaxSize"><c>max_size</c>, the limit in bytes on all saved WAL. Zero disables saving.</param>
/// <param name="MaxAge"><c>max_age</c>, after which saved WAL is deleted.</param>
/// <param name="IsRequired"><c>required</c>: whether a failure to save postpones the rewind or removal.</param>
internal sealed record DivergedWalOptions(string? Directory, long MaxSize, TimeSpan MaxAge, bool IsRequired)
{
    public const string Section = "haagent.diverged_wal";

    private const long DefaultSegmentSize = 16 << 20;

    public static DivergedWalOptions Default { get; } = new(null, 1L << 30, TimeSpan.FromDays(14), IsRequired: false);

    /// <exception cref="ConfigurationException">A setting is invalid.</exception>
    public static DivergedWalOptions Read(JsonObject localConfiguration, string dataDirectory)
    {
        var node = (localConfiguration["haagent"] as JsonObject)?["diverged_wal"];
        if (node is null)
        {
            return Default;
        }

        if (node is not JsonObject section)
        {
            throw new ConfigurationException(
                Section,
                TextualForm.Format(node),
                "must be a section with dir, max_size, max_age or required."
            );
        }

        var options = new DivergedWalOptions(
            ReadDirectory(section, dataDirectory),
            ReadMaxSize(section),
            ReadMaxAge(section),
            ReadRequired(section)
        );
        return options is { IsRequired: true, MaxSize: 0 }
            ? throw CreateError(
                section,
                "required",
                "contradicts max_size: 0, which disables saving. Remove either one."
            )
            : options;
    }

    private static string? ReadDirectory(JsonObject section, string dataDirectory)
    {
        if (section["dir"] is null)
        {
            return null;
        }

        if (ValueParsers.GetText(section["dir"]) is not ['/', ..] text || text.Any(char.IsControl))
        {
            throw CreateError(section, "dir", "must be an absolute path.");
        }

        var path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(text));
        return UnixFileSystem.IsWithin(path, dataDirectory)
            ? throw CreateError(
                section,
                "dir",
                "is inside postgresql.data_dir, where a rewind deletes it. Move it out."
            )
            : path;
    }

    private static long ReadMaxSize(JsonObject section)
    {
        if (section["max_size"] is null)
        {
            return Default.MaxSize;
        }

        return ValueParsers.ParseInteger(section["max_size"], "B") is (0 or >= DefaultSegmentSize) and var bytes
            ? bytes
            : throw CreateError(
                section,
                "max_size",
                "must be at least 16MB (units: MB, GB, TB), or 0 to save nothing."
            );
    }

    private static TimeSpan ReadMaxAge(JsonObject section)
    {
        if (section["max_age"] is null)
        {
            return Default.MaxAge;
        }

        return ValueParsers.ParseInteger(section["max_age"], "s") is >= 60 and <= int.MaxValue and var seconds
            ? TimeSpan.FromSeconds(seconds)
            : throw CreateError(
                section,
                "max_age",
                "must be from 1min to 24855d (units: s, min, h, d), for example 14d."
            );
    }

    private static bool ReadRequired(JsonObject section) =>
        section["required"] is not null
        && (
            ValueParsers.ParseBool(section["required"]) ?? throw CreateError(section, "required", "must be on or off.")
        );

    private static ConfigurationException CreateError(JsonObject section, string key, string remedy) =>
        new($"{Section}.{key}", TextualForm.Format(section[key]), remedy);
}
