using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Local;

/// <summary>
/// Selects the directory for files that must survive a restart of the agent but not a reboot: the lease guard's
/// deadline record, the lock file, and PostgreSQL's output.
/// </summary>
public static class RunDirectory
{
    private const string System = "/run/haagent";

    private const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    /// <summary>
    /// Returns the first of: <c>haagent.run_dir</c> (or <c>HAAGENT_RUN_DIR</c>), systemd's <c>$RUNTIME_DIRECTORY</c>,
    /// <c>/run/haagent</c> if it is writable, <c>$XDG_RUNTIME_DIR/haagent</c>, and <c>/tmp/haagent-UID</c>.
    /// </summary>
    /// <returns>A directory that exists and is writable by this user.</returns>
    /// <exception cref="ConfigurationException">
    /// The configured directory is unusable, or no directory is usable.
    /// </exception>
    public static string Choose(LocalConfiguration configuration, IReadOnlyDictionary<string, string> environment)
    {
        if (configuration.Text("haagent.run_dir") is { Length: > 0 } asked)
        {
            return Usable(asked) ? asked : throw Unusable("haagent.run_dir", asked);
        }

        // systemd may list several directories. The agent uses the first.
        if (environment.GetValueOrDefault("RUNTIME_DIRECTORY")?.Split(':')[0] is { Length: > 0 } given)
        {
            return Usable(given) ? given : throw Unusable("RUNTIME_DIRECTORY", given);
        }

        if (Usable(System))
        {
            return System;
        }

        var session = environment.GetValueOrDefault("XDG_RUNTIME_DIR") is { Length: > 0 } directory
            ? Path.Combine(directory, "haagent")
            : null;
        if (session is not null && Usable(session))
        {
            return session;
        }

        return InTemporary(FormattableString.Invariant($"/tmp/haagent-{UnixFile.EffectiveUser}"));
    }

    /// <summary>
    /// Creates a directory in <c>/tmp</c>, or verifies that the existing one is private to this user. Any user could
    /// have created it.
    /// </summary>
    internal static string InTemporary(string path)
    {
        _ = Usable(path);
        return UnixFile.IsPrivateDirectory(path)
            ? path
            : throw new ConfigurationException(
                "haagent.run_dir",
                path,
                "is not a directory that this user owns with mode 0700. Remove it, or set haagent.run_dir to another directory."
            );
    }

    /// <summary>Creates the directory with mode 0700 if it is missing, and returns whether it is writable.</summary>
    private static bool Usable(string path)
    {
        try
        {
            if (!Directory.Exists(path))
            {
                Directory.CreateDirectory(path, Private);
            }
        }
        catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
        {
            return false;
        }

        return UnixFile.MayCreateIn(path);
    }

    private static ConfigurationException Unusable(string setting, string path) =>
        new(
            setting,
            path,
            "is not a directory that this user can write to. Create it with this user as its owner, or specify another directory."
        );
}
