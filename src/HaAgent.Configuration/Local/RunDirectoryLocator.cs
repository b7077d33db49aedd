using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Local;

/// <summary>
/// Selects the run directory, which holds the files that must survive a restart of the agent but not a reboot. These
/// are the agent's lock file, PostgreSQL's output, and the deadline record of the lease guard (the process that kills
/// the primary before the leader's lease expires).
/// </summary>
public static class RunDirectoryLocator
{
    /// <summary>The run directory of the packaged services.</summary>
    public const string SystemDirectory = "/run/haagent";

    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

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
        if (MemberSchema.RunDirectory.Read(configuration.Root) is { } configured)
        {
            return TryEnsureWritable(configured)
                ? configured
                : throw CreateNotWritableError("haagent.run_dir", configured);
        }

        // systemd may list several directories. The agent uses the first.
        if (environment.GetValueOrDefault("RUNTIME_DIRECTORY")?.Split(':')[0] is { Length: > 0 } fromSystemd)
        {
            return TryEnsureWritable(fromSystemd)
                ? fromSystemd
                : throw CreateNotWritableError("RUNTIME_DIRECTORY", fromSystemd);
        }

        if (TryEnsureWritable(SystemDirectory))
        {
            return SystemDirectory;
        }

        var userDirectory = environment.GetValueOrDefault("XDG_RUNTIME_DIR") is { Length: > 0 } directory
            ? Path.Combine(directory, "haagent")
            : null;
        if (userDirectory is not null && TryEnsureWritable(userDirectory))
        {
            return userDirectory;
        }

        return EnsurePrivateDirectory($"/tmp/haagent-{FileAccessChecks.EffectiveUserId}");
    }

    /// <summary>
    /// Creates the directory if it is missing, and verifies that it is private to this user. The check is needed
    /// because the path is in <c>/tmp</c>, where another user could have created it first.
    /// </summary>
    internal static string EnsurePrivateDirectory(string path)
    {
        // If the creation fails, the check below fails too, and reports it.
        _ = TryEnsureWritable(path);
        return FileAccessChecks.IsPrivateDirectory(path)
            ? path
            : throw new ConfigurationException(
                "haagent.run_dir",
                path,
                "is not a directory that this user owns with mode 0700. Remove it, or set haagent.run_dir to another directory."
            );
    }

    /// <summary>Creates the directory with mode 0700 if it is missing, and returns whether it is writable.</summary>
    private static bool TryEnsureWritable(string path)
    {
        try
        {
            Directory.CreateDirectory(path, OwnerOnly);
            return FileAccessChecks.CanCreateIn(path);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private static ConfigurationException CreateNotWritableError(string setting, string path) =>
        new(
            setting,
            path,
            "is not a directory that this user can write to. Create it with this user as its owner, or specify another directory."
        );
}
