using System.Text.Json.Nodes;
using HaAgent.Configuration.Yaml;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Local;

/// <summary>The merged content of the YAML documents and the environment variables.</summary>
/// <param name="Documents">The documents in the order of merging. A later one overrides an earlier one.</param>
internal sealed record ConfigurationSources(JsonObject Root, IReadOnlyList<YamlDocument> Documents)
{
    /// <summary>
    /// Reads the configuration files, and overrides them with the environment variables. Without a file, reads the
    /// inline YAML (the value of <c>PATRONI_CONFIGURATION</c> or <c>HAAGENT_CONFIGURATION</c>) if there is any, and
    /// otherwise only the variables.
    /// </summary>
    public static ConfigurationSources Read(string? existingPath, EnvironmentOverlay overlay, SettingSchema schema)
    {
        if (existingPath is not null)
        {
            var files = ConfigurationFiles.Read(existingPath, schema);
            MergePatch.Apply(files.Root, overlay.Patch);
            return files;
        }

        if (overlay.Inline is not { } text)
        {
            return new(overlay.Patch, []);
        }

        var inline = ConfigurationFiles.Parse(text, overlay.InlineName, schema);
        ProtectiveSetting.RequireKept(
            schema,
            overlay.Patch,
            inline.Root!.AsObject(),
            $"is set by an environment variable, which is ignored while {overlay.InlineName} is set. Move the setting into the inline YAML."
        );
        return new(inline.Root.AsObject(), [inline]);
    }

    /// <inheritdoc cref="YamlDocument.Mistakes"/>
    public IEnumerable<string> YamlMistakes => Documents.SelectMany(document => document.Mistakes);

    /// <summary>Returns the places of a dotted path, beginning with the one that overrides the others.</summary>
    public IEnumerable<(YamlDocument Document, YamlPlace Place)> FindPlaces(string path) =>
        from document in Documents.Reverse()
        let place = document.Places.Find(path)
        where place is not null
        select (document, place);

    /// <summary>Returns a place such as <c>a.yml, line 3</c>; null if no document has the dotted path.</summary>
    public string? Locate(string path) =>
        FindPlaces(path).Select(found => $"{found.Document.Source}, line {found.Place.Line}").FirstOrDefault();

    /// <summary>Returns a message that begins with the place of the dotted path, if it has one.</summary>
    public string DescribeMistake(string path, string problem)
    {
        var message = $"{ConfigurationException.ToPrintable(KeySpelling.StripValue(path))}: {problem}";
        return Locate(path) is { } place ? $"{place}: {message}" : message;
    }

    /// <summary>Omits the settings, so that no password can appear in a log.</summary>
    public override string ToString() => string.Join(", ", Documents);
}
