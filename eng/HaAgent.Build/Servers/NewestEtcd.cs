using HaAgent.Build.Common;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Servers;

/// <summary>Downloads the etcd of Debian unstable without installing it. This does not require root.</summary>
internal static class NewestEtcd
{
    /// <summary>Unpacks etcd and etcdctl into the temporary directory of <paramref name="scope"/>.</summary>
    /// <exception cref="BuildException">
    /// The download failed, or the downloaded etcd does not run on this system.
    /// </exception>
    public static async Task<ServerInstallation> UnpackAsync(ProcessScope scope, CancellationToken cancellation)
    {
        var archive = new DebianArchive(scope, cancellation);
        var root = Path.Join(scope.Directory, "unpacked");
        await archive.UpdateAsync("sid");
        await archive.UnpackAsync(root, "download", "etcd-server", "etcd-client");

        // The first line is "etcd Version: 3.5.16".
        var programs = Path.Join(root, "usr/bin");
        var version = await archive.RunAsync(Path.Join(programs, "etcd"), ["--version"]);
        return new ServerInstallation($"etcd-{version.Split('\n')[0].Split(' ')[^1]}", programs);
    }
}
