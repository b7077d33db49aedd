using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings.Dynamic;

namespace HaAgent.Hosting.Rest.AccessControl;

/// <summary>Describes what one REST client may read and change in the dynamic configuration.</summary>
/// <param name="CanSeeSecrets">
/// Whether the client has authenticated with a password or a client certificate. False if the API requires neither.
/// </param>
/// <param name="Policy">This member's local rules for such settings.</param>
internal sealed record ConfigAccess(bool CanSeeSecrets, CommandPolicy Policy)
{
    /// <summary>
    /// Why the client may not change the settings that can run commands or load code (<see cref="CommandSettings"/>);
    /// null if it may. <see cref="Policy"/> can still forbid the change.
    /// </summary>
    public string? CommandRefusal { get; init; } = "This request cannot change them";

    /// <summary>Returns the document as a 200 response, with secrets masked unless the client may see them.</summary>
    public HttpReply CreateResponse(JsonObject document)
    {
        var shown = CanSeeSecrets ? document : SecretMask.Apply(document);
        return HttpReply.Json(200, JsonText.SpacedBytes(shown));
    }

    /// <summary>
    /// Whether the result of <see cref="AuthorizeChange"/> depends on the document in the DCS. If so, the proposed
    /// document must be written with compare-and-set, so that a concurrent change cannot invalidate the check.
    /// </summary>
    public bool DependsOnStored(JsonObject proposed) => CommandRefusal is not null || SecretMask.ContainsMask(proposed);

    /// <summary>
    /// Replaces masked values in <paramref name="proposed"/> with the stored values, and checks that the change is
    /// allowed.
    /// </summary>
    /// <returns>The error response; null if the document may be written.</returns>
    public HttpReply? AuthorizeChange(JsonObject? stored, JsonObject proposed)
    {
        if (SecretMask.Restore(proposed, stored) is { } path)
        {
            return HttpReply.Text(
                400,
                $"{path} contains {SecretMask.Text}, which stands for a hidden value. "
                    + "Send it back exactly as GET /config shows it, or send the real value"
            );
        }

        if (DescribeForbiddenSettings(stored, proposed) is { } reason)
        {
            return HttpReply.Text(403, reason);
        }

        var changed = CommandRefusal is null
            ? ""
            : CommandSetting.FormatPaths(CommandSettings.FindChanged(stored, proposed));
        return changed.Length == 0
            ? null
            : HttpReply.Text(403, $"{changed} can run commands or load code. {CommandRefusal}");
    }

    /// <summary>
    /// Finds settings that the proposed document adds or changes, and that the command policy of this member forbids.
    /// </summary>
    /// <returns>An error message that names those settings; null if there are none.</returns>
    public string? DescribeForbiddenSettings(JsonObject? stored, JsonObject proposed)
    {
        var forbidden = CommandSetting.FormatPaths(
            Policy.FindForbiddenSettings(proposed).Where(setting => !setting.IsIn(stored))
        );
        return forbidden.Length == 0
            ? null
            : $"{forbidden} can run commands or load code, and haagent.commands_from_dcs is false. "
                + "Put such settings in the local configuration of each member";
    }
}
