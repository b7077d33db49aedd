namespace HaAgent.Testing.Processes;

/// <summary>A tmpfs volume of a fixed size, which a test can fill without affecting the machine's disk.</summary>
public sealed class SmallVolume : IDisposable
{
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(10);
    private static readonly Lazy<Task<string?>> Refused = new(TryAsync);

    private readonly string _folder;

    private SmallVolume(string folder) => _folder = folder;

    private string Ballast => Path.Combine(_folder, "ballast");

    /// <summary>Returns the reason why volumes cannot be mounted on this machine, or null if they can.</summary>
    public static Task<string?> RefusedAsync() => Refused.Value;

    /// <summary>Mounts a volume on an empty directory.</summary>
    public static async Task<SmallVolume> MountAsync(string folder, int mebibytes)
    {
        (await MountOnAsync(folder, mebibytes)).OrThrow();
        ServiceUser.CreateFolder(folder, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        return new SmallVolume(folder);
    }

    /// <summary>Fills the volume completely.</summary>
    public void Fill()
    {
        using var file = new FileStream(Ballast, FileMode.Append, FileAccess.Write, FileShare.None, bufferSize: 0);
        for (var size = 1 << 20; size > 0; size /= 2)
        {
            var block = new byte[size];
            while (Fits(file, block)) { }
        }
    }

    /// <summary>Frees the space that <see cref="Fill"/> has used.</summary>
    public void Free() => File.Delete(Ballast);

    public void Dispose()
    {
        // Unmount lazily, because a process that is still exiting may have its working directory on the volume.
        using var unmount = System.Diagnostics.Process.Start("umount", ["--lazy", _folder]);
        unmount.WaitForExit();
    }

    private static bool Fits(FileStream file, byte[] block)
    {
        try
        {
            file.Write(block);
            return true;
        }
        catch (IOException)
        {
            return false; // the volume is full
        }
    }

    private static async Task<string?> TryAsync()
    {
        if (!ServiceUser.IsRoot)
        {
            return "Only root can mount a tmpfs volume.";
        }

        using var folder = TempFolder.Create("v");
        var result = await MountOnAsync(folder.Path, 1);
        if (result.ExitCode != 0)
        {
            return $"This machine cannot mount a tmpfs volume: {result.Err.Trim()}";
        }

        new SmallVolume(folder.Path).Dispose();
        return null;
    }

    private static Task<CommandResult> MountOnAsync(string folder, int mebibytes) =>
        Command.RunAsync(
            InstalledPrograms.Mount,
            ["-t", "tmpfs", "-o", $"size={mebibytes}m", "haagent-test", folder],
            Soon
        );
}
