using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Platform.Network;

namespace HaAgent.Configuration.Local;

/// <summary>
/// Reads passwords and tokens that are kept outside the configuration. Instead of a secret <c>KEY</c>, the
/// configuration can specify a file in <c>KEY_file</c> or a systemd credential in <c>KEY_credential</c>.
/// </summary>
/// <remarks>See docs/configure/security.md and systemd.exec(5), "Credentials".</remarks>
public static class SecretFiles
{
    private const string CredentialsVariable = "CREDENTIALS_DIRECTORY";

    /// <summary>
    /// The credentials directory of the packaged systemd unit. This directory is used if <c>$CREDENTIALS_DIRECTORY</c>
    /// is not set, as in a command that runs outside the unit.
    /// </summary>
    private const string ServiceCredentialsDirectory = "/run/credentials/haagent.service";

    private const int MaxBytes = 4096;

    /// <summary>
    /// Returns a copy of the configuration in which, for each given secret, <c>KEY_file</c> or <c>KEY_credential</c> is
    /// replaced by <c>KEY</c> with the content of the file.
    /// </summary>
    /// <param name="settings">Paths such as <c>etcd3.password</c>. The files of other secrets are not opened.</param>
    /// <param name="warnings">Receives a warning for each file that all users can read.</param>
    /// <exception cref="ConfigurationException">
    /// More than one of a secret's three keys is set, or its file is missing, unreadable, empty or not a single line.
    /// </exception>
    public static JsonObject Resolve(
        JsonObject root,
        IEnumerable<string> settings,
        IReadOnlyDictionary<string, string> environment,
        ICollection<string>? warnings = null
    )
    {
        var resolved = root.DeepClone().AsObject();
        foreach (var setting in settings)
        {
            var dot = setting.LastIndexOf('.');
            if (SettingValues.At(resolved, setting[..dot]).Content is JsonObject section)
            {
                ResolveSecret(section, setting[..dot], setting[(dot + 1)..], environment, warnings);
            }
        }

        return resolved;
    }

    private static void ResolveSecret(
        JsonObject section,
        string sectionPath,
        string key,
        IReadOnlyDictionary<string, string> environment,
        ICollection<string>? warnings
    )
    {
        var keys = Setting.GetSecretKeys(key);
        var fileKey = keys[1];
        var credentialKey = keys[2];
        var configuredKeys = keys.Where(variant => section[variant] is { } value && ValueParsers.GetText(value) != "")
            .ToList();
        if (configuredKeys.Count > 1)
        {
            throw new ConfigurationException(
                $"{sectionPath}.{configuredKeys[1]}",
                value: null,
                $"{configuredKeys[0]} is set too, in the configuration file or in the environment. Remove one of the two settings."
            );
        }

        if (configuredKeys is [var reference] && reference != key)
        {
            var setting = $"{sectionPath}.{reference}";
            var text = ValueParsers.GetText(section[reference])
                ?? throw new ConfigurationException(setting, value: null, "must be a string.");
            var path = reference == fileKey ? text : GetCredentialPath(setting, text, environment);
            section[key] = CredentialFiles.Shared.Load<string, string>(
                new(setting, path),
                variant: null,
                () => ReadSecret(setting, path),
                (secret, _) => secret
            );
            if (FileAccessChecks.IsReadableByAll(path))
            {
                warnings?.Add($"{setting} = '{path}': all users may read this file. Run chmod o-r on it.");
            }
        }

        section.Remove(fileKey);
        section.Remove(credentialKey);
    }

    private static string GetCredentialPath(
        string setting,
        string name,
        IReadOnlyDictionary<string, string> environment
    )
    {
        if (name.Contains('/', StringComparison.Ordinal))
        {
            throw new ConfigurationException(setting, name, "must be the name of a systemd credential, not a path.");
        }

        var directory = environment.GetValueOrDefault(CredentialsVariable);
        var path = Path.Join(string.IsNullOrEmpty(directory) ? ServiceCredentialsDirectory : directory, name);
        return File.Exists(path) || CredentialFiles.Shared.Inspect<string>(path).InUse is not null
            ? path
            : throw new ConfigurationException(
                setting,
                name,
                $"{path} does not exist, or this user cannot access it. Add LoadCredential={name} to the unit. Outside of systemd, set {CredentialsVariable} to a directory that has this file."
            );
    }

    private static string ReadSecret(string setting, string path)
    {
        // Opening a FIFO would block the agent's startup or the configuration reload.
        if (!FileAccessChecks.IsRegularFile(path))
        {
            throw new ConfigurationException(
                setting,
                path,
                "is not a regular file that this user can access. Correct the path or the permissions."
            );
        }

        var secret = ReadText(setting, path).TrimStart('\ufeff').TrimEnd('\r', '\n');
        if (secret.Length == 0)
        {
            throw new ConfigurationException(setting, path, "the file is empty. Write the secret into it.");
        }

        return secret.AsSpan().ContainsAny('\r', '\n', '\0')
            ? throw new ConfigurationException(setting, path, "the file must contain one line: the secret.")
            : secret;
    }

    private static string ReadText(string setting, string path)
    {
        try
        {
            using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            var bytes = new byte[MaxBytes + 1];
            var length = file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
            return length <= MaxBytes
                ? StrictUtf8.Encoding.GetString(bytes, 0, length)
                : throw new ConfigurationException(
                    setting,
                    path,
                    "the file is over 4 kB. It must contain only the secret."
                );
        }
        catch (DecoderFallbackException)
        {
            throw new ConfigurationException(setting, path, "the file is not UTF-8 text. Save it as UTF-8.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ConfigurationException(setting, path, $"the file cannot be read: {e.Message}");
        }
    }
}
