using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Options;

/// <summary>User name and password of HTTP basic authentication.</summary>
public sealed record BasicCredentials(string Username, string Password)
{
    /// <summary>From <c>authentication</c> if it has both keys, otherwise from <c>auth</c>; else null.</summary>
    public static BasicCredentials? Read(JsonObject? section) =>
        section?["authentication"] is JsonObject authentication
        && Truthy.Is(authentication["username"])
        && Truthy.Is(authentication["password"])
            ? new(TextualForm.Of(authentication["username"]), TextualForm.Of(authentication["password"]))
            : ReadOldForm(section);

    /// <summary><c>auth: username:password</c>; null unless both parts are given.</summary>
    internal static BasicCredentials? ReadOldForm(JsonObject? section) =>
        ValueParsers.Text(section?["auth"])?.Split(':', 2) is [{ Length: > 0 } username, { Length: > 0 } password]
            ? new(username, password)
            : null;

    /// <summary>The value of an <c>Authorization</c> header.</summary>
    public string ToHeader() => "Basic " + Convert.ToBase64String(Encoding.UTF8.GetBytes($"{Username}:{Password}"));

    /// <summary>Never the password: records print themselves into logs.</summary>
    public override string ToString() => $"{Username}:***";
}
