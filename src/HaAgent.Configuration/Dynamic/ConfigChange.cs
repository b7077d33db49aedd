using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;

namespace HaAgent.Configuration.Dynamic;

/// <summary>
/// A change of the dynamic configuration that an operator requests, with the checks that <c>haagentctl</c> and the REST
/// API share.
/// </summary>
/// <remarks>
/// Each check refuses only a fault that the change introduces, so that a cluster whose stored document already has the
/// fault can be paused and repaired. The agents' own writes are not checked.
/// </remarks>
public sealed class ConfigChange(JsonObject before, JsonObject after)
{
    private JsonObject Patch => field ??= DynamicDocument.CreatePatch(before, after);

    /// <summary>Returns why the change would endanger the data or the HA loop; null if it would not.</summary>
    public string? FindDanger() =>
        ConfigSize.FindRefusal(before, after)
        ?? JoinLines(DataProtectionCheck.FindMistakesInChange(Patch, after))
        ?? FindStrictModeAlone();

    /// <summary>Returns one line for each invalid value that the change sets; null if there is none.</summary>
    /// <param name="dcs">The product name of the DCS.</param>
    /// <param name="catalog">The server's parameter catalog; null if it is not known.</param>
    public string? FindInvalidValues(string dcs, IParameterCatalog? catalog = null)
    {
        if (FailoverSchema.FindTakeoverRefusal(before, after, dcs) is { } refusal)
        {
            return refusal;
        }

        var invalid = CheckedConfig.Validate(after, catalog: catalog).Invalid;
        return JoinLines(invalid.Where(setting => setting.IsTouchedBy(Patch)).Select(setting => setting.Message));
    }

    private static string? JoinLines(IEnumerable<string> messages) =>
        string.Join('\n', messages) is { Length: > 0 } text ? text : null;

    /// <remarks>Turning only <c>synchronous_mode</c> off is allowed: it unblocks commits in an emergency.</remarks>
    private string? FindStrictModeAlone()
    {
        var turnsStrictOn = !SyncSchema.Strict.ReadOrDefault(before) && SyncSchema.Strict.ReadOrDefault(after);
        return turnsStrictOn && SyncSchema.Mode.ReadOrDefault(after) == SyncMode.Off
            ? "synchronous_mode_strict protects nothing while synchronous_mode is off. Set synchronous_mode to on or quorum in the same change."
            : null;
    }
}
