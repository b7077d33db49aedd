using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;
using HaAgent.Core.Settings;
using HaAgent.Rest.Http;

namespace HaAgent.Rest;

/// <summary>What one caller may see of the dynamic configuration, and change in it.</summary>
/// <param name="SeesSecrets">The caller has presented the password or client certificate that the API requires.</param>
/// <param name="MayChangeCommands">It may change <see cref="CommandSettings"/>, within the policy.</param>
internal sealed record ConfigAccess(bool SeesSecrets, bool MayChangeCommands, CommandPolicy Policy)
{
    /// <summary>The answer that shows a document to this caller.</summary>
    public HttpReply Show(JsonObject document)
    {
        var shown = SeesSecrets ? document : SecretMask.Apply(document);
        return HttpReply.Json(200, JsonText.SpacedBytes(shown)) with { Header = HttpReply.NoSniff };
    }

    /// <summary>
    /// Whether <see cref="Admit"/> relies on the stored document. It must then be unchanged at the time of the write.
    /// </summary>
    public bool DependsOnStored(JsonObject wanted) => !MayChangeCommands || SecretMask.IsIn(wanted);

    /// <summary>Replaces the masks in <paramref name="wanted"/> with stored values, and checks the change.</summary>
    /// <returns>The refusal; null if the document may be written.</returns>
    public HttpReply? Admit(JsonObject? stored, JsonObject wanted)
    {
        if (SecretMask.Restore(wanted, stored) is { } path)
        {
            return HttpReply.Text(
                400,
                $"{path} contains {SecretMask.Text}, which stands for a hidden value. "
                    + "Send it back exactly as GET /config shows it, or send the real value"
            );
        }

        if (WhyForbidden(stored, wanted) is { } why)
        {
            return HttpReply.Text(403, why);
        }

        var changed = MayChangeCommands ? "" : CommandSetting.Names(CommandSettings.Changed(stored, wanted));
        if (changed.Length > 0)
        {
            return HttpReply.Text(
                403,
                $"{changed} can run commands or load code, so an unprotected API accepts a "
                    + "change only from loopback. Use haagentctl edit-config, or set restapi.authentication, "
                    + $"restapi.allowlist or haagent.{CommandPolicy.AllowUnauthenticatedKey}"
            );
        }

        return null;
    }

    /// <returns>A sentence that names the new settings that this member would ignore; null if there are none.</returns>
    public string? WhyForbidden(JsonObject? stored, JsonObject wanted)
    {
        var forbidden = CommandSetting.Names(Policy.ForbiddenIn(wanted).Where(setting => !setting.IsIn(stored)));
        return forbidden.Length == 0
            ? null
            : $"{forbidden} can run commands or load code, and haagent.commands_from_dcs is false. "
                + "Set it in the local configuration of each member";
    }
}
