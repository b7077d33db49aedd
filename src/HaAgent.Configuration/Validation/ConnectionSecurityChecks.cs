using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Validation;

/// <summary>Finds security settings of outgoing connections that would silently have no effect.</summary>
internal static class ConnectionSecurityChecks
{
    /// <summary>Checks the TLS settings of the PostgreSQL users.</summary>
    public static IEnumerable<ConfigurationException> CheckAgent(JsonObject root) =>
        GetUserSections(root).SelectMany(user => FindIneffectiveTls(user.Path, user.Section));

    /// <summary>Returns warnings about settings that work as in libpq, but protect less than they appear to.</summary>
    public static IEnumerable<string> GetWarnings(JsonObject root) =>
        GetUserSections(root)
            .Where(user => PythonTruth.IsTruthy(user.Section["sslrootcert"]) && !RequiresTls(user.Section))
            .Select(user =>
                $"{user.Path}.sslrootcert: this user's sslmode does not require TLS, so the CA protects nothing. Set sslmode to verify-full or verify-ca."
            );

    private static IEnumerable<(string Path, JsonObject Section)> GetUserSections(JsonObject root)
    {
        foreach (var path in PostgresAuthenticationKeys.UserPaths)
        {
            if (SettingTree.Find(root, path) is JsonObject section)
            {
                yield return (path, section);
            }
        }
    }

    private static bool RequiresTls(JsonObject user) =>
        ValueParsers.GetText(user["sslmode"]) is "require" or "verify-ca" or "verify-full";

    private static IEnumerable<ConfigurationException> FindIneffectiveTls(string path, JsonObject user)
    {
        var mode = ValueParsers.GetText(user["sslmode"]);
        if (mode == "disable" && ValueParsers.GetText(user["channel_binding"]) == "require")
        {
            yield return new ConfigurationException(
                $"{path}.channel_binding",
                "require",
                "needs TLS, but sslmode is disable. Change one of the two settings."
            );
        }

        // If the sslrootcert or sslcrl file is missing, libpq skips the corresponding check without an error.
        if (mode == "require" && FindMissingFile(user, "sslrootcert") is { } rootCertificateFile and not "system")
        {
            yield return new ConfigurationException(
                $"{path}.sslrootcert",
                rootCertificateFile,
                "there is no such file, so the server would not be verified. Correct the path."
            );
        }

        if (RequiresTls(user) && FindMissingFile(user, "sslcrl") is { } crlFile)
        {
            yield return new ConfigurationException(
                $"{path}.sslcrl",
                crlFile,
                "there is no such file, so revoked certificates would be accepted. Correct the path."
            );
        }
    }

    private static string? FindMissingFile(JsonObject user, string key) =>
        ValueParsers.GetText(user[key]) is { Length: > 0 } file && !File.Exists(file) ? file : null;
}
