using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;

namespace HaAgent.Model.Cluster;

/// <summary>The dynamic configuration exactly as stored.</summary>
public sealed record ConfigDocument(string Json, DcsVersion Version)
{
    private readonly string _reduced = ConfigSize.Reduce(Json);

    /// <summary>The stored text, whose size is not limited. To read the settings, use <see cref="Parse"/>.</summary>
    public string Json { get; } = Json;

    /// <summary>Whether the text is a JSON object.</summary>
    public bool IsObject => DynamicDocument.IsObject(_reduced);

    /// <summary>Whether the document is an empty JSON object.</summary>
    public bool IsEmpty => Json.All(c => c is '{' or '}' || char.IsWhiteSpace(c));

    /// <summary>Returns the message for a write of the configuration that the DCS has denied.</summary>
    /// <param name="reason">The error of the DCS, which names the limit if the document was too large.</param>
    public static string DescribeDenial(string json, string reason) =>
        $"The DCS rejected the configuration of {DocumentSize.Of(json).Bytes} bytes: {reason}";

    /// <summary>
    /// Returns the settings as a new object, without those that exceed <see cref="ConfigSize.ReadLimit"/>. Do not write
    /// the result back. It is null unless <see cref="IsObject"/> is true.
    /// </summary>
    public JsonObject? Parse() => DynamicDocument.Parse(_reduced);

    /// <summary>
    /// Returns whether the DCS has lost the settings: the document is empty, but settings are in effect.
    /// </summary>
    /// <param name="current">The settings in effect.</param>
    /// <remarks>
    /// The <c>pause</c> setting does not count, because resuming a cluster removes that setting and may leave the
    /// document empty.
    /// </remarks>
    public bool HasLostSettings(HaSettings current) => IsEmpty && current.HasSettingsBesidesPause;
}
