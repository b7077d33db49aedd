using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Configuration.Options;

/// <summary>The user name and password for HTTP basic authentication.</summary>
public sealed record BasicCredentials(string Username, string Password)
{
    /// <summary>
    /// Reads <c>authentication</c> if it has both a user name and a password, and otherwise the legacy <c>auth</c>
    /// setting. Returns null if neither is complete.
    /// </summary>
    public static BasicCredentials? Read(JsonObject? section) =>
        section?["authentication"] is JsonObject authentication
        && PythonTruth.IsTruthy(authentication["username"])
        && PythonTruth.IsTruthy(authentication["password"])
            ? new BasicCredentials(
                TextualForm.Format(authentication["username"]),
                TextualForm.Format(authentication["password"])
            )
            : ReadLegacyForm(section);

    /// <summary>Reads <c>auth: username:password</c>. Returns null unless both parts are present.</summary>
    internal static BasicCredentials? ReadLegacyForm(JsonObject? section) =>
        ValueParsers.GetText(section?["auth"])?.Split(':', 2) is [{ Length: > 0 } username, { Length: > 0 } password]
            ? new BasicCredentials(username, password)
            : null;

    /// <summary>Returns the value for an <c>Authorization</c> header.</summary>
    public string ToHeader() => "Basic " + Convert.ToBase64String(Encoding.UTF8.GetBytes($"{Username}:{Password}"));

    /// <summary>Masks the password, so that it cannot appear in a log.</summary>
    public override string ToString() => $"{Username}:***";
}
