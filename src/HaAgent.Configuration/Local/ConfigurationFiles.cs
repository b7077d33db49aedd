using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Yaml;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Local;

/// <summary>
/// Reads a YAML configuration file, or merges the YAML files of a directory in the byte order of their names.
/// </summary>
internal static class ConfigurationFiles
{
    /// <summary>The spelling of each unknown key is compared with that of hundreds of settings.</summary>
    private const int MaxKeys = 20_000;

    /// <summary>
    /// The maximum file size. Without a limit, a path that mistakenly names a huge file could exhaust memory.
    /// </summary>
    private const int MaxFileBytes = 16 * 1024 * 1024;

    public static bool Exists(string path) => File.Exists(path) || Directory.Exists(path);

    public static ConfigurationSources Read(string path, SettingSchema schema)
    {
        if (Directory.Exists(path))
        {
            var documents = Array.ConvertAll(ListYamlFiles(path), file => ReadFile(file, schema));
            var merged = new JsonObject();
            foreach (var document in documents)
            {
                MergePatch.Apply(merged, document.Root!.AsObject());
            }

            return new(merged, documents);
        }

        // The error message is Patroni's wording.
        var only = FileAccessChecks.IsRegularFile(path)
            ? ReadFile(path, schema)
            : throw new ConfigurationException("invalid config path");
        return new(only.Root!.AsObject(), [only]);
    }

    /// <summary>
    /// Rejects NUL characters, which no path, command line, environment variable or PostgreSQL setting can contain.
    /// </summary>
    /// <exception cref="ConfigurationException">A key or a value contains a NUL character.</exception>
    public static void RejectNulCharacters(JsonObject root)
    {
        foreach (var (value, path) in new SettingValues(root).GetDescendants())
        {
            if ((path + ValueParsers.GetText(value)).Contains('\0', StringComparison.Ordinal))
            {
                throw new ConfigurationException(
                    KeySpelling.StripValue(path),
                    value: null,
                    "contains a NUL character. Remove it. In double quotes, YAML reads \\0 as NUL."
                );
            }
        }
    }

    private static string[] ListYamlFiles(string directory)
    {
        try
        {
            return
            [
                .. Directory
                    .GetFiles(directory)
                    .Where(file => Path.GetExtension(file) is ".yml" or ".yaml")
                    .Where(FileAccessChecks.IsRegularFile)
                    .OrderBy(file => Path.GetFileName(file), Comparer<string>.Create(CompareUtf8)),
            ];
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw CreateReadError(directory, error);
        }
    }

    private static YamlDocument ReadFile(string file, SettingSchema schema)
    {
        string text;
        try
        {
            text = ReadText(file).TrimStart('\ufeff');
        }
        catch (DecoderFallbackException)
        {
            throw new ConfigurationException($"invalid config file {file}: it is not UTF-8 text. Save it as UTF-8.");
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw CreateReadError(file, error);
        }

        return Parse(text, file, schema);
    }

    /// <summary>
    /// Parses the text of a configuration. <paramref name="source"/> identifies the source in error messages.
    /// </summary>
    /// <exception cref="ConfigurationException">The YAML is malformed, or its root is not a map.</exception>
    public static YamlDocument Parse(string text, string source, SettingSchema schema)
    {
        var document = Yaml11.Read(text, source, RequireProtectionsKept);
        if (CountKeys(document.Root) is > MaxKeys and var count)
        {
            throw new ConfigurationException(
                $"invalid config file {source}: it has {count} keys, and the limit is {MaxKeys}."
            );
        }

        var problem = document.Root is null ? "it has no settings" : "it must consist of lines of the form key: value";
        return document.Root is JsonObject
            ? document
            : throw new ConfigurationException($"invalid config file {source}: {problem}.").WithCauses(
                document.Mistakes
            );

        // Unlike other mistakes, the loss of a security setting also stops a member of an existing cluster.
        void RequireProtectionsKept(string name, JsonNode? earlier, JsonNode? later, long line) =>
            ProtectiveSetting.RequireKept(
                schema,
                new JsonObject { [name] = earlier?.DeepClone() },
                new JsonObject { [name] = later?.DeepClone() },
                $"has no effect, because a second {name} section ({source}, line {line}) replaces this one. Merge the two sections."
            );
    }

    private static string ReadText(string file)
    {
        using var stream = new FileStream(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);

        // A pipe, a device or a file in /proc reports no length.
        var size = stream is { CanSeek: true, Length: > 0 } ? Math.Min(stream.Length, MaxFileBytes) : MaxFileBytes;
        var bytes = new byte[size + 1];
        var length = stream.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
        if (length > MaxFileBytes)
        {
            throw new ConfigurationException(
                $"invalid config file {file}: it is larger than 16 MB. Specify the path of a YAML file."
            );
        }

        return length <= size
            ? StrictUtf8.Encoding.GetString(bytes, 0, length)
            : throw new ConfigurationException($"invalid config file {file}: it grew while it was read. Try again.");
    }

    private static ConfigurationException CreateReadError(string path, Exception cause) =>
        new($"invalid config file {path}: {cause.Message} Make the path readable by the user that runs this command.");

    private static int CompareUtf8(string x, string y) =>
        Encoding.UTF8.GetBytes(x).AsSpan().SequenceCompareTo(Encoding.UTF8.GetBytes(y));

    private static int CountKeys(JsonNode? node) =>
        node is JsonObject map ? map.Count + map.Sum(pair => CountKeys(pair.Value)) : 0;
}
