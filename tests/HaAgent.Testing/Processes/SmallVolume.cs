namespace HaAgent.Testing.Processes;

/// <summary>A volume of a given size on a folder: a disk that a test can fill without harm to the machine. It lies in memory.</summary>
public sealed class SmallVolume : IDisposable
{
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(10);
    private static readonly Lazy<Task<string?>> Refused = new(TryAsync);

    private readonly string _folder;

    private SmallVolume(string folder) => _folder = folder;

    private string Ballast => Path.Combine(_folder, "ballast");

    /// <summary>Why this machine mounts no volume; null when it does.</summary>
    public static Task<string?> RefusedAsync() => Refused.Value;

    /// <summary>Mounts one on a folder, which must be empty.</summary>
    public static async Task<SmallVolume> MountAsync(string folder, int mebibytes)
    {
        (await MountOnAsync(folder, mebibytes)).OrThrow();
        ServiceUser.CreateFolder(folder, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        return new SmallVolume(folder);
    }

    /// <summary>Takes what room there is, to the last byte.</summary>
    public void Fill()
    {
        using var file = new FileStream(Ballast, FileMode.Append, FileAccess.Write, FileShare.None, bufferSize: 0);
        for (var size = 1 << 20; size > 0; size /= 2)
        {
            var block = new byte[size];
            while (Fits(file, block)) { }
        }
    }

    /// <summary>Gives back what <see cref="Fill"/> has taken.</summary>
    public void Free() => File.Delete(Ballast);

    public void Dispose()
    {
        // Lazily: a process that is just ending may still have its working directory there.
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
            return "Only root can mount a volume of a given size.";
        }

        using var folder = TempFolder.Create("v");
        var result = await MountOnAsync(folder.Path, 1);
        if (result.ExitCode != 0)
        {
            return $"This machine mounts no volume: {result.Err.Trim()}";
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
