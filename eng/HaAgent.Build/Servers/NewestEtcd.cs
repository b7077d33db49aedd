using HaAgent.Build.Common;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Servers;

/// <summary>Downloads the etcd of Debian unstable without installing it. This does not require root.</summary>
internal static class NewestEtcd
{
    private const string Keyring = "/usr/share/keyrings/debian-archive-keyring.gpg";
    private const string Source = $"deb [signed-by={Keyring}] http://deb.debian.org/debian sid main\n";

    /// <summary>Unpacks etcd and etcdctl into the temporary directory of <paramref name="scope"/>.</summary>
    /// <exception cref="BuildException">
    /// The download failed, or the downloaded etcd does not run on this system.
    /// </exception>
    public static async Task<ServerInstallation> UnpackAsync(ProcessScope scope, CancellationToken cancellation)
    {
        if (!File.Exists(Keyring))
        {
            throw new BuildException("The download of the newest etcd needs the package \"debian-archive-keyring\".");
        }

        var root = scope.Directory;
        Directory.CreateDirectory(Path.Join(root, "state/lists/partial"));
        Directory.CreateDirectory(Path.Join(root, "cache/archives/partial"));
        await File.WriteAllTextAsync(Path.Join(root, "sources.list"), Source, cancellation);
        string[] options =
        [
            "-o",
            $"Dir::Etc::SourceList={root}/sources.list",
            "-o",
            "Dir::Etc::SourceParts=-",
            "-o",
            $"Dir::State={root}/state",
            "-o",
            $"Dir::Cache={root}/cache",
        ];

        await RunAsync("apt-get", ["update", .. options]);
        await RunAsync("apt-get", ["download", "etcd-server", "etcd-client", .. options]);
        foreach (var package in Directory.GetFiles(root, "*.deb"))
        {
            await RunAsync("dpkg-deb", ["--extract", package, Path.Join(root, "unpacked")]);
        }

        // The first line is "etcd Version: 3.5.16".
        var programs = Path.Join(root, "unpacked/usr/bin");
        var version = await RunAsync(Path.Join(programs, "etcd"), ["--version"]);
        return new ServerInstallation($"etcd-{version.Split('\n')[0].Split(' ')[^1]}", programs);

        Task<string> RunAsync(string program, string[] arguments) =>
            scope.RunQuietlyAsync(
                new Invocation(program, arguments) { WorkingDirectory = root, Timeout = TimeSpan.FromMinutes(5) },
                cancellation
            );
    }
}
