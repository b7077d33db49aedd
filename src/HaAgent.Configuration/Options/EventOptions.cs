using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Options;

/// <summary>The sections <c>haagent.events</c> and <c>haagent.webhooks</c> of the local configuration.</summary>
/// <param name="File">The absolute path of the journal; null selects the default location.</param>
/// <param name="MaxSize">The limit on the journal in bytes; 0 disables the journal.</param>
public sealed record EventOptions(string? File, int MaxSize, ImmutableArray<WebhookOptions> Webhooks)
{
    private const string Section = "haagent.events";
    private const int DefaultMaxSize = 512 << 10;
    private const int MinSize = 16 << 10;

    /// <summary>The journal is kept in memory, and must fit into one response.</summary>
    private const int SizeLimit = 2 << 20;

    /// <exception cref="ConfigurationException">A setting is invalid.</exception>
    public static EventOptions Read(JsonObject root)
    {
        ArgumentNullException.ThrowIfNull(root);
        var agent = root["haagent"] as JsonObject;
        if (agent?["events"] is not (null or JsonObject))
        {
            throw new ConfigurationException(
                Section,
                TextualForm.Format(agent["events"]),
                "must be a section with file or max_size. To disable the journal, set max_size to 0."
            );
        }

        var section = agent?["events"] as JsonObject ?? [];
        var dataDirectory = ValueParsers.GetText((root["postgresql"] as JsonObject)?["data_dir"]);
        return new(ReadFile(section, dataDirectory), ReadMaxSize(section), WebhookOptions.ReadAll(agent?["webhooks"]));
    }

    private static string? ReadFile(JsonObject section, string? dataDirectory)
    {
        if (section["file"] is null)
        {
            return null;
        }

        if (ValueParsers.GetText(section["file"]) is not ['/', .., not '/'] text || text.Any(char.IsControl))
        {
            throw CreateError(section, "file", "must be the absolute path of a file.");
        }

        var path = Path.GetFullPath(text);
        var isInDataDirectory =
            !string.IsNullOrEmpty(dataDirectory)
            && (path + "/").StartsWith(Path.GetFullPath(dataDirectory + "/"), StringComparison.Ordinal);
        return isInDataDirectory
            ? throw CreateError(
                section,
                "file",
                "is inside postgresql.data_dir, where a rewind deletes it. Move it out."
            )
            : path;
    }

    private static int ReadMaxSize(JsonObject section)
    {
        if (section["max_size"] is null)
        {
            return DefaultMaxSize;
        }

        return ValueParsers.ParseInteger(section["max_size"], "B") is (0 or (>= MinSize and <= SizeLimit)) and var bytes
            ? (int)bytes
            : throw CreateError(section, "max_size", "must be from 16kB to 2MB, or 0 to keep no journal.");
    }

    private static ConfigurationException CreateError(JsonObject section, string key, string remedy) =>
        new($"{Section}.{key}", TextualForm.Format(section[key]), remedy);
}
