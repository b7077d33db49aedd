using HaAgent.EndToEnd.Tests.Packages;
using HaAgent.Testing;
using HaAgent.Testing.Patroni;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Kubernetes;

/// <summary>
/// A Kubernetes cluster with three nodes, which the tests use in turn. It starts on first use, unless
/// <c>HAAGENT_TEST_KUBERNETES</c> names the directory of a running <c>cluster.sh</c>.
/// </summary>
[CollectionDefinition(nameof(KubernetesCluster))]
public sealed class KubernetesCluster : IAsyncDisposable, ICollectionFixture<KubernetesCluster>
{
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(15);

    private TempDirectory? _directory;
    private ChildProcess? _process;
    private Task<string>? _started;

    /// <summary>Runs a bash script beside the control plane, with the functions of <c>release.sh</c>.</summary>
    public async Task<CommandResult> RunAsync(string namespaceName, string directory, string script)
    {
        var enter = Path.Join(await (_started ??= StartAsync()), "enter");
        var prologue =
            $"cd {ShellText.Quote(directory)}; . {ShellText.Quote(GetScript("release.sh"))}; set -euxo pipefail";
        return await CommandRunner.RunAsync(
            enter,
            [$"HELM_NAMESPACE={namespaceName}", "bash", "-c", $"{prologue}\n{script}"],
            Timeout
        );
    }

    public async ValueTask DisposeAsync()
    {
        if (_process is not null)
        {
            _process.Send(Signal.Terminate);
            await _process.WaitForExitAsync(Timeout);
            await _process.DisposeAsync();
        }

        _directory?.Dispose();
    }

    private static string GetScript(string name) =>
        Path.Join(Checkout.RootDirectory, "tests/HaAgent.Testing/Kubernetes", name);

    private async Task<string> StartAsync()
    {
        if (Environment.GetEnvironmentVariable("HAAGENT_TEST_KUBERNETES") is { } running)
        {
            return running;
        }

        var images = Path.Join(DebianRoots.CacheDirectory, "kubernetes");
        var patroni = Path.GetDirectoryName((await PatroniInstallation.GetAsync(PatroniRelease.Newest)).Agent)!;
        var built = await CommandRunner.RunAsync(
            GetScript("images.sh"),
            [images, await DebianRoots.GetMinimalAsync(), patroni, EarlierRelease.Root ?? ""],
            Timeout
        );
        built.EnsureSuccess();

        _directory = TempDirectory.Create("kubernetes");
        _process = ChildProcess.Start(
            new(GetScript("cluster.sh"), [_directory.Path, .. Directory.GetFiles(images, "*.tar")])
            {
                LogFile = _directory.GetFilePath("cluster.log"),
                Unprivileged = false,
            }
        );
        await Eventually.HoldsAsync("Kubernetes is ready", Timeout, () =>
        {
            Assert.False(_process.HasExited, _process.ReadOutputTail());
            return File.Exists(_directory.GetFilePath("ready"));
        });
        return _directory.Path;
    }
}
