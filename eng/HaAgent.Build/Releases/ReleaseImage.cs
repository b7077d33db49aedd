using HaAgent.Build.Common;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Releases;

/// <summary>Builds the amd64 container image in an empty storage, so that it has no outdated layers.</summary>
internal sealed class ReleaseImage(ProcessScope scope, CancellationToken cancellation)
{
    private const string Containerfile = "packaging/container/Containerfile";
    private const string BaseArgument = "ARG BASE=";

    /// <summary>Pulls the base image, or creates it from a directory, and returns its name.</summary>
    /// <param name="source">Null selects the default of the Containerfile.</param>
    public async Task<string> PrepareBaseAsync(string? source)
    {
        source ??= File.ReadLines(Path.Join(Paths.Root, Containerfile))
            .Single(line => line.StartsWith(BaseArgument, StringComparison.Ordinal))[BaseArgument.Length..];
        if (!Directory.Exists(source))
        {
            await RunAsync("pull", source);
            return source;
        }

        await RunAsync("from", "--name=base", "scratch");
        await RunAsync("add", "base", source, "/");
        await RunAsync("commit", "--rm", "base", "localhost/base");
        return "localhost/base";
    }

    /// <summary>Builds the image, checks the version that runs in it, and writes it as an OCI archive.</summary>
    public async Task WriteAsync(string baseImage, string name, string version, string directory)
    {
        var tag = $"{name}:{version}";
        await RunAsync(
            "build",
            $"--file={Containerfile}",
            $"--build-arg=BASE={baseImage}",
            $"--label=org.opencontainers.image.version={version}",
            $"--tag={tag}",
            "."
        );
        await RunAsync("from", "--pull=never", "--name=trial", tag);
        var printed = await RunAsync("run", "trial", "haagent", "--version");
        if (!printed.Split('\n').Contains($"haagent {version}"))
        {
            throw new BuildException($"The image should contain haagent {version}, but it prints: {printed}");
        }

        await RunAsync("push", tag, $"oci-archive:{directory}/haagent-{version}-image-amd64.tar:{tag}");
    }

    // The vfs driver and chroot isolation also work inside a container.
    private Task<string> RunAsync(string command, params string[] arguments)
    {
        string[] storage =
        [
            "--storage-driver=vfs",
            $"--root={scope.Directory}/images",
            $"--runroot={scope.Directory}/run",
        ];
        var invocation = new Invocation("buildah", [command, .. storage, .. arguments])
        {
            Environment = [new("BUILDAH_ISOLATION", "chroot")],
            Timeout = TimeSpan.FromMinutes(30),
        };
        return scope.RunQuietlyAsync(invocation, cancellation);
    }
}
