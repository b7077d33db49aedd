using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Options;

/// <summary>The user name and password for HTTP basic authentication.</summary>
public sealed record BasicCredentials(string Username, string Password)
{
    /// <summary>
    /// Reads <c>authentication</c> if it has both keys, and otherwise <c>auth</c>. Returns null if neither is complete.
    /// </summary>
    public static BasicCredentials? Read(JsonObject? section) =>
        section?["authentication"] is JsonObject authentication
        && Truthy.Is(authentication["username"])
        && Truthy.Is(authentication["password"])
            ? new BasicCredentials(
                TextualForm.Of(authentication["username"]),
                TextualForm.Of(authentication["password"])
            )
            : ReadOldForm(section);

    /// <summary>Reads <c>auth: username:password</c>. Returns null unless both parts are present.</summary>
    internal static BasicCredentials? ReadOldForm(JsonObject? section) =>
        ValueParsers.Text(section?["auth"])?.Split(':', 2) is [{ Length: > 0 } username, { Length: > 0 } password]
            ? new BasicCredentials(username, password)
            : null;

    /// <summary>Returns the value for an <c>Authorization</c> header.</summary>
    public string ToHeader() => "Basic " + Convert.ToBase64String(Encoding.UTF8.GetBytes($"{Username}:{Password}"));

    /// <summary>Masks the password, so that it cannot appear in a log.</summary>
    public override string ToString() => $"{Username}:***";
}
