using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Configuration.Local;

/// <summary>Rewrites the configuration formats of old Patroni versions into the current format.</summary>
internal static class LegacySettings
{
    /// <summary>
    /// Maps each legacy user section, such as <c>postgresql.superuser</c>, to a user in
    /// <c>postgresql.authentication</c>. If two sections map to the same user, the later entry takes precedence.
    /// </summary>
    private static readonly (string Old, string User)[] UserSections =
    [
        ("replication", "replication"),
        ("superuser", "superuser"),
        ("pg_rewind", "superuser"),
    ];

    public static void Upgrade(JsonObject root)
    {
        foreach (var (key, value) in root.ToArray())
        {
            // Every other top-level key is a section.
            if (MemberSchema.Section.Settings.All(setting => setting.Key != key) && !PythonTruth.IsTruthy(value))
            {
                root[key] = new JsonObject();
            }
        }

        if (root["postgresql"] is JsonObject postgresql)
        {
            UpgradePostgresSection(root, postgresql);
        }
    }

    /// <summary>Returns the legacy paths of a user's setting, in the order of their precedence.</summary>
    public static IEnumerable<string> GetOldPaths(string path) =>
        path.Split('.') is ["postgresql", "authentication", var user, var key]
            ? UserSections.Where(pair => pair.User == user).Select(pair => $"postgresql.{pair.Old}.{key}").Reverse()
            : [];

    private static void UpgradePostgresSection(JsonObject root, JsonObject postgresql)
    {
        if (!root.ContainsKey("name") && postgresql["name"] is { } name)
        {
            root["name"] = name.DeepClone();
        }

        if (!postgresql.ContainsKey("authentication"))
        {
            UpgradeUserSections(postgresql);
        }
    }

    /// <summary>
    /// Moves the legacy user sections into <c>authentication</c>. The user in a <c>pg_rewind</c> section becomes the
    /// superuser.
    /// </summary>
    private static void UpgradeUserSections(JsonObject postgresql)
    {
        var authentication = new JsonObject();
        foreach (var (old, user) in UserSections)
        {
            if (postgresql[old] is JsonObject credentials)
            {
                authentication[user] = credentials.DeepClone();
            }
        }

        if (authentication.Count == 0)
        {
            return;
        }

        // In this old format, the presence of a pg_rewind section also enables pg_rewind.
        if (postgresql.ContainsKey("pg_rewind"))
        {
            postgresql["use_pg_rewind"] = true;
        }

        foreach (var (old, _) in UserSections)
        {
            postgresql.Remove(old);
        }

        postgresql["authentication"] = authentication;
    }
}
