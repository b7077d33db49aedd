namespace HaAgent.Testing.Processes;

/// <summary>A tmpfs volume of a fixed size, which a test can fill without affecting the machine's disk.</summary>
public sealed class SmallVolume : IDisposable
{
    private static readonly TimeSpan MountTimeout = TimeSpan.FromSeconds(10);
    private static readonly Lazy<Task<string?>> UnavailableReason = new(ProbeAsync);

    private readonly string _mountPoint;

    private SmallVolume(string mountPoint) => _mountPoint = mountPoint;

    private string FillerFile => Path.Combine(_mountPoint, "ballast");

    /// <summary>Returns why volumes cannot be mounted on this machine, or null if they can.</summary>
    public static Task<string?> GetUnavailableReasonAsync() => UnavailableReason.Value;

    /// <summary>Mounts a volume on an empty directory.</summary>
    public static async Task<SmallVolume> MountAsync(string mountPoint, int mebibytes)
    {
        (await RunMountAsync(mountPoint, mebibytes)).EnsureSuccess();
        ServiceUser.CreateDirectory(
            mountPoint,
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute
        );
        return new SmallVolume(mountPoint);
    }

    /// <summary>Fills the volume completely.</summary>
    public void Fill()
    {
        using var file = new FileStream(FillerFile, FileMode.Append, FileAccess.Write, FileShare.None, bufferSize: 0);
        for (var size = 1 << 20; size > 0; size /= 2)
        {
            var block = new byte[size];
            while (TryWrite(file, block)) { }
        }
    }

    /// <summary>Frees the space that <see cref="Fill"/> has used.</summary>
    public void Free() => File.Delete(FillerFile);

    public void Dispose()
    {
        // Unmount lazily, because a process that is still exiting may have its working directory on the volume.
        using var unmount = System.Diagnostics.Process.Start("umount", ["--lazy", _mountPoint]);
        unmount.WaitForExit();
    }

    private static bool TryWrite(FileStream file, byte[] block)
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

    private static async Task<string?> ProbeAsync()
    {
        if (!ServiceUser.IsRoot)
        {
            return "Only root can mount a tmpfs volume.";
        }

        using var mountPoint = TempDirectory.Create("v");
        var result = await RunMountAsync(mountPoint.Path, 1);
        if (result.ExitCode != 0)
        {
            return $"This machine cannot mount a tmpfs volume: {result.Err.Trim()}";
        }

        new SmallVolume(mountPoint.Path).Dispose();
        return null;
    }

    private static Task<CommandResult> RunMountAsync(string mountPoint, int mebibytes) =>
        CommandRunner.RunAsync(
            InstalledPrograms.Mount,
            ["-t", "tmpfs", "-o", $"size={mebibytes}m", "haagent-test", mountPoint],
            MountTimeout
        );
}
