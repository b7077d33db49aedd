using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;

namespace HaAgent.Configuration.Local;

/// <summary>What <c>postgresql.authentication.&lt;user&gt;</c> may hold.</summary>
internal static class Credentials
{
    public static readonly string[] Users = ["superuser", "replication", "rewind"];

    public static readonly string[] Keys =
    [
        "username",
        .. SecretFiles.Forms("password"),
        "sslmode",
        "sslcert",
        "sslkey",
        .. SecretFiles.Forms("sslpassword"),
        "sslrootcert",
        "sslcrl",
        "sslcrldir",
        "gssencmode",
        "channel_binding",
        "sslnegotiation",
    ];

    /// <summary>Drops every other key, except misspelled security settings, which are refused later.</summary>
    public static void Filter(JsonObject authentication)
    {
        foreach (var user in authentication.Select(pair => pair.Value).OfType<JsonObject>())
        {
            foreach (var (key, value) in user.ToArray())
            {
                if (!Keys.Contains(key) && !KeySpelling.IsSuspicious(key, value, Keys))
                {
                    user.Remove(key);
                }
            }
        }
    }
}
