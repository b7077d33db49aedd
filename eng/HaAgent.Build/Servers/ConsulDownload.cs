using HaAgent.Build.Common;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Servers;

/// <summary>
/// Downloads Consul from Debian 11, the last release that has it, without installing it. This does not require root.
/// </summary>
internal static class ConsulDownload
{
    /// <summary>The file in which the tests look for Consul if it is not on the <c>PATH</c>.</summary>
    private static string Executable => Path.Join(Paths.Artifacts, "consul", "consul");

    /// <summary>Downloads Consul unless it is on the <c>PATH</c> or was downloaded before.</summary>
    /// <remarks>A failure is only printed, so that everything that does not need Consul still runs.</remarks>
    public static async Task EnsureAsync(CancellationToken cancellation)
    {
        var path = Environment.GetEnvironmentVariable("PATH") ?? "";
        if (File.Exists(Executable) || path.Split(':').Any(directory => File.Exists(Path.Join(directory, "consul"))))
        {
            return;
        }

        Console.WriteLine($"Downloading Consul to {Paths.ToRelative(Executable)}");
        try
        {
            await DownloadAsync(cancellation);
        }
        catch (BuildException e)
        {
            await Console.Error.WriteLineAsync(
                $"Could not download Consul, so the tests that need it will fail. Put \"consul\" on the PATH.\n{e.Message}"
            );
        }
    }

    private static async Task DownloadAsync(CancellationToken cancellation)
    {
        await using var scope = new ProcessScope();
        var archive = new DebianArchive(scope, cancellation);
        var root = Path.Join(scope.Directory, "unpacked");
        await archive.UpdateAsync("bullseye");
        await archive.UnpackAsync(root, "download", "consul");

        // A copy from another file system can be interrupted, so the file gets its name only when it is complete.
        Directory.CreateDirectory(Path.GetDirectoryName(Executable)!);
        File.Copy(Path.Join(root, "usr/bin/consul"), Executable + ".partial", overwrite: true);
        File.Move(Executable + ".partial", Executable, overwrite: true);
    }
}
