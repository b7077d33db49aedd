using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;

namespace HaAgent.Configuration.Local;

/// <summary>The users in <c>postgresql.authentication</c>, and the keys that each user's section may contain.</summary>
internal static class PostgresAuthenticationKeys
{
    public static readonly string[] Users = ["superuser", "replication", "rewind"];

    /// <summary>The dotted paths of all sections that have these keys, including the login for PgBouncer.</summary>
    public static readonly string[] UserPaths =
    [
        .. Users.Select(user => "postgresql.authentication." + user),
        "haagent.pgbouncer.authentication",
    ];

    public static readonly string[] Keys =
    [
        "username",
        .. SecretFiles.GetKeyVariants("password"),
        "sslmode",
        "sslcert",
        "sslkey",
        .. SecretFiles.GetKeyVariants("sslpassword"),
        "sslrootcert",
        "sslcrl",
        "sslcrldir",
        "gssencmode",
        "channel_binding",
        "sslnegotiation",
    ];

    /// <summary>
    /// Removes unknown keys from each user's section. A key that looks like a misspelled security setting is kept, so
    /// that validation can reject it.
    /// </summary>
    public static void RemoveUnknownKeys(JsonObject authentication)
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
