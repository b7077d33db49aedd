using System.Text.Json.Nodes;

namespace HaAgent.Model.Formats;

/// <summary>
/// Overlays one configuration on another. Used for configuration files, environment variables, <c>PATCH /config</c> and
/// <c>edit-config</c>.
/// </summary>
/// <remarks>
/// The algorithm is RFC 7396 with Patroni's two deviations. First, a scalar or a list is replaced only if its
/// <see cref="TextualForm"/> differs, so patching <c>5</c> with <c>"5"</c> keeps the number. Second, a mapping that
/// replaces a non-mapping is stored as is, including its nulls.
/// </remarks>
public static class MergePatch
{
    /// <summary>Applies a patch in place. Nodes of <paramref name="patch"/> are copied.</summary>
    /// <returns>Whether <paramref name="target"/> changed.</returns>
    public static bool Apply(JsonObject target, JsonObject patch)
    {
        var changed = false;
        foreach (var (name, value) in patch)
        {
            changed |= value is null ? target.Remove(name) : ApplyOne(target, name, value);
        }

        return changed;
    }

    private static bool ApplyOne(JsonObject target, string name, JsonNode value)
    {
        var present = target.TryGetPropertyValue(name, out var old);
        if (present && value is JsonObject patchSection && old is JsonObject targetSection)
        {
            return Apply(targetSection, patchSection);
        }

        if (present && old is not JsonObject && value is not JsonObject && TextualForm.AreEqual(old, value))
        {
            return false;
        }

        target[name] = value.DeepClone();
        return true;
    }
}
