using HaAgent.EndToEnd.Tests.Packages;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Containers;

/// <summary>
/// Builds and runs <c>packaging/container/compose.yaml</c> with Buildah, Podman and podman-compose. The containers and
/// their firewall rules are in a separate network namespace, and the images are in a separate, cached storage.
/// </summary>
internal sealed class ComposeProject : IAsyncDisposable
{
    private const string Name = "haagent-test";
    private const string Password = "compose-secret";
    private const string StorageDirectory = DebianRoots.CacheDirectory + "/containers";

    // The settings avoid systemd, crun and raised limits, which may be unavailable on a build machine.
    private const string EngineSettings = $"""
        [containers]
        default_ulimits = []
        log_driver = "k8s-file"
        [engine]
        cgroup_manager = "cgroupfs"
        events_logger = "none"
        runtime = "runc"
        [network]
        network_backend = "netavark"
        network_config_dir = "{StorageDirectory}/networks"
        """;

    private const string StorageSettings = $"""
        [storage]
        driver = "overlay"
        graphroot = "{StorageDirectory}/storage"
        runroot = "/run/haagent-tests-containers"
        """;

    private static readonly TimeSpan CommandTimeout = TimeSpan.FromMinutes(20);

    private readonly TempDirectory _context = TempDirectory.Create("image");
    private readonly TestNetwork _network;
    private readonly string _baseRoot;

    private ComposeProject(TestNetwork network, string baseRoot)
    {
        _network = network;
        _baseRoot = baseRoot;
        File.WriteAllText(_context.GetFilePath("containers.conf"), EngineSettings);
        File.WriteAllText(_context.GetFilePath("storage.conf"), StorageSettings);
    }

    private static string Compose => $"{InstalledPrograms.PodmanCompose} --project-name {Name}";

    private string InNamespace => string.Join(' ', _network["host"].CommandPrefix);

    /// <summary>Skips the test if this machine cannot run the containers.</summary>
    public static async Task<ComposeProject> CreateAsync()
    {
        Assert.SkipUnless(AgentBinaries.AreNative, "The image needs the native executables. Run \"./build.sh e2e\".");
        if (await TestNetwork.GetUnavailableReasonAsync() is { } reason)
        {
            Assert.Skip(reason);
        }

        _ = Compose;
        var baseRoot = await DebianRoots.GetMinimalAsync();
        return new ComposeProject(await TestNetwork.CreateAsync(["host"]), baseRoot);
    }

    public static string GetContainerName(string service) => $"{Name}_{service}_1";

    /// <summary>Builds the images on a base image that is made from a Debian root, so no registry is needed.</summary>
    public Task BuildAsync() =>
        RunScriptAsync(
            $"""
            mkdir -p ../../artifacts/publish
            cp "$1" "$1-guard" "$2" ../../artifacts/publish
            cp "$3/.dockerignore" ../..
            cp -r "$3"/packaging/container/* .
            ./make-secrets.sh
            rm .env # The environment has the passwords.
            if ! podman image exists "$BASE"; then
              container=$(buildah from scratch)
              buildah add "$container" "$4" /
              buildah commit --rm "$container" "$BASE"
            fi
            buildah build --layers --build-arg "BASE=$BASE" --file Containerfile --tag haagent ../..
            {Compose} build
            podman image prune --force
            """,
            AgentBinaries.Agent,
            AgentBinaries.Ctl,
            Checkout.GetPath(""),
            _baseRoot
        );

    public async Task StartAsync()
    {
        await RemoveContainersAsync(); // An interrupted run may have left some.
        await RunScriptAsync($"{InNamespace} {Compose} up --detach");
    }

    /// <summary>Runs Podman, and returns its standard output and standard error.</summary>
    /// <exception cref="IOException">The command failed.</exception>
    public Task<string> PodmanAsync(params string[] arguments) =>
        RunScriptAsync($"{InNamespace} podman \"$@\" 2>&1", arguments);

    /// <summary>Runs SQL through a published port of HAProxy.</summary>
    /// <exception cref="IOException">The connection or the statement failed.</exception>
    public Task<string> QueryAsync(int port, string sql) =>
        RunScriptAsync(
            $"{InNamespace} \"$1\" --no-psqlrc --quiet --no-align --tuples-only \"$2\" --command \"$3\"",
            Path.Join(PostgresInstallation.BinDirectory, "psql"),
            $"host=127.0.0.1 port={port} user=postgres password={Password} connect_timeout=10",
            sql
        );

    /// <summary>Requests a URL from the containers' host, and returns curl's output and errors.</summary>
    public Task<string> CurlAsync(params string[] arguments) =>
        RunScriptAsync($"{InNamespace} curl -ksS --http1.1 --noproxy '*' -m 30 \"$@\" 2>&1 || true", arguments);

    public async ValueTask DisposeAsync()
    {
        try
        {
            await RemoveContainersAsync();
        }
        finally
        {
            await _network.DisposeAsync();
            _context.Dispose();
        }
    }

    private Task<string> RemoveContainersAsync() =>
        RunScriptAsync(
            $"""
            {InNamespace} podman rm --all --force --time 0
            podman volume rm --all
            {InNamespace} podman network prune --force
            """
        );

    private async Task<string> RunScriptAsync(string script, params string[] arguments)
    {
        var directory = Directory.CreateDirectory(_context.GetFilePath("packaging/container")).FullName;
        var result = await CommandRunner.RunAsync(
            "env",
            ["--chdir", directory, "bash", "-euo", "pipefail", "-c", script, "bash", .. arguments],
            CommandTimeout,
            environment: new Dictionary<string, string?>
            {
                ["CONTAINERS_CONF"] = _context.GetFilePath("containers.conf"),
                ["CONTAINERS_STORAGE_CONF"] = _context.GetFilePath("storage.conf"),
                ["BUILDAH_ISOLATION"] = "chroot",
                ["BASE"] = "localhost/" + Path.GetFileName(_baseRoot),
                ["SUPERUSER_PASSWORD"] = Password,
                ["REPLICATION_PASSWORD"] = Password,
                ["RESTAPI_PASSWORD"] = Password,
            }
        );
        return result.ExitCode == 0 ? result.Out.Trim() : throw new IOException($"{script}\n{result.Out}{result.Err}");
    }
}
