using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Postgres.Settings;

/// <summary>A configured database user, with its password and libpq connection options.</summary>
/// <remarks>This is not a record, because a record's <c>ToString</c> would print the password.</remarks>
public sealed class UserCredentials
{
    private static readonly string[] ConnectionOptionKeys =
    [
        "sslmode",
        "sslcert",
        "sslkey",
        "sslpassword",
        "sslrootcert",
        "sslcrl",
        "sslcrldir",
        "gssencmode",
        "channel_binding",
        "sslnegotiation",
    ];

    /// <summary>The values that libpq accepts. Any other value would prevent replicas from connecting.</summary>
    private static readonly Dictionary<string, string[]> AllowedValues = new(StringComparer.Ordinal)
    {
        ["sslmode"] = ["disable", "allow", "prefer", "require", "verify-ca", "verify-full"],
        ["gssencmode"] = ["disable", "prefer", "require"],
        ["channel_binding"] = ["disable", "prefer", "require"],
        ["sslnegotiation"] = ["postgres", "direct"],
    };

    private UserCredentials(string? username, string? password, ImmutableDictionary<string, string> connectionOptions)
    {
        Username = username;
        Password = password;
        ConnectionOptions = connectionOptions;
    }

    /// <summary>The user name, or null to use the operating system user.</summary>
    public string? Username { get; }

    /// <summary>The password, or null if none is configured.</summary>
    public string? Password { get; }

    /// <summary>Connection options such as <c>sslmode</c>, by libpq keyword.</summary>
    public ImmutableDictionary<string, string> ConnectionOptions { get; }

    /// <summary>Reads one entry of <c>postgresql.authentication</c>.</summary>
    /// <param name="setting">The entry's full path, for error messages.</param>
    /// <exception cref="ConfigurationException">
    /// A value is invalid, or cannot be written to a password file or connection string.
    /// </exception>
    internal static UserCredentials Read(JsonNode? section, string setting)
    {
        if (section is not null and not JsonObject)
        {
            throw new ConfigurationException(setting, value: null, "must be a map with username and password.");
        }

        var map = section as JsonObject;
        var username = ValueParsers.GetText(map?["username"]);
        var password = ValueParsers.GetText(map?["password"]);
        RejectLineBreaks(username, $"{setting}.username", showValue: true);
        RejectLineBreaks(password, $"{setting}.password", showValue: false);
        var connectionOptions = ImmutableDictionary.CreateBuilder<string, string>(StringComparer.Ordinal);
        foreach (var key in ConnectionOptionKeys)
        {
            if (ValueParsers.GetText(map?[key]) is { Length: > 0 } value)
            {
                RejectLineBreaks(value, $"{setting}.{key}", showValue: key != "sslpassword");
                if (AllowedValues.TryGetValue(key, out var allowed) && !allowed.Contains(value))
                {
                    throw new ConfigurationException(
                        $"{setting}.{key}",
                        value,
                        $"is not one of {string.Join(", ", allowed)}."
                    );
                }

                connectionOptions[key] = value;
            }
        }

        return new UserCredentials(
            string.IsNullOrEmpty(username) ? null : username,
            string.IsNullOrEmpty(password) ? null : password,
            connectionOptions.ToImmutable()
        );
    }

    /// <summary>Returns a copy in which an option that is not set has this value, unless the value is null.</summary>
    internal UserCredentials WithDefault(string option, string? value) =>
        value is null || ConnectionOptions.ContainsKey(option)
            ? this
            : new(Username, Password, ConnectionOptions.Add(option, value));

    public override string ToString() => Username ?? "(no user)";

    private static void RejectLineBreaks(string? value, string setting, bool showValue)
    {
        if (value is not null && value.AsSpan().IndexOfAny('\n', '\r', '\0') >= 0)
        {
            throw new ConfigurationException(
                setting,
                showValue ? value : null,
                "contains a line break or a zero byte, which cannot be written to a password file or connection string. Choose another value."
            );
        }
    }
}
