using System.Runtime.InteropServices;

namespace HaAgent.Platform.Linux;

// The posix_spawn functions return 0 or an error number. They do not set errno.
public static unsafe partial class Libc
{
    // Flags of posix_spawnattr_setflags(3).
    public const short POSIX_SPAWN_SETSIGDEF = 0x4;
    public const short POSIX_SPAWN_SETSIGMASK = 0x8;

    /// <summary>Starts an executable. Both arrays must end with null. See posix_spawn(3).</summary>
    [LibraryImport(LibraryName, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int posix_spawn(
        int* pid,
        string path,
        byte* actions,
        byte* attributes,
        string?[] argv,
        string?[] envp
    );

    /// <summary>Initializes a <c>posix_spawnattr_t</c>. See posix_spawnattr_init(3).</summary>
    [LibraryImport(LibraryName)]
    public static partial int posix_spawnattr_init(byte* attributes);

    /// <summary>Releases a <c>posix_spawnattr_t</c>. See posix_spawnattr_destroy(3).</summary>
    [LibraryImport(LibraryName)]
    public static partial int posix_spawnattr_destroy(byte* attributes);

    /// <summary>Selects which of the spawn attributes take effect. See posix_spawnattr_setflags(3).</summary>
    [LibraryImport(LibraryName)]
    public static partial int posix_spawnattr_setflags(byte* attributes, short flags);

    /// <summary>
    /// Selects the signals that are reset to their default action in the child. See posix_spawnattr_setsigdefault(3).
    /// </summary>
    [LibraryImport(LibraryName)]
    public static partial int posix_spawnattr_setsigdefault(byte* attributes, byte* signals);

    /// <summary>Sets the signal mask of the child. See posix_spawnattr_setsigmask(3).</summary>
    [LibraryImport(LibraryName)]
    public static partial int posix_spawnattr_setsigmask(byte* attributes, byte* signals);

    /// <summary>Initializes a list of file actions. See posix_spawn_file_actions_init(3).</summary>
    [LibraryImport(LibraryName)]
    public static partial int posix_spawn_file_actions_init(byte* actions);

    /// <summary>Releases a list of file actions. See posix_spawn_file_actions_destroy(3).</summary>
    [LibraryImport(LibraryName)]
    public static partial int posix_spawn_file_actions_destroy(byte* actions);

    /// <summary>Makes the child open a file. See posix_spawn_file_actions_addopen(3).</summary>
    [LibraryImport(LibraryName, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int posix_spawn_file_actions_addopen(
        byte* actions,
        int descriptor,
        string path,
        int flags,
        int mode
    );

    /// <summary>Makes the child duplicate a descriptor. See posix_spawn_file_actions_adddup2(3).</summary>
    [LibraryImport(LibraryName)]
    public static partial int posix_spawn_file_actions_adddup2(byte* actions, int descriptor, int copy);
}
