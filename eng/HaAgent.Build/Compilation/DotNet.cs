using System.Text.Json.Nodes;
using HaAgent.Build.Common;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Compilation;

/// <summary>Runs the .NET SDK.</summary>
/// <remarks>
/// The SDK's compiler server keeps running until it has been idle for ten minutes, which makes the next build much
/// faster. In CI and at idle priority, each instance has a private server instead, which is stopped on disposal.
/// </remarks>
/// <param name="idlePriority">Whether the commands get only the CPU time that other processes leave unused.</param>
internal sealed class DotNet(bool idlePriority = false) : IAsyncDisposable
{
    // The trimmer warns about the JSON formatter of Google.Protobuf, which the product never calls.
    private const string KnownWarning = "IL2104: Assembly 'Google.Protobuf'";

    private readonly ProcessScope _scope = new();

    private readonly string? _privateCompilerId =
        idlePriority || ContinuousIntegration.IsActive ? $"haagent-csc-{Guid.NewGuid():N}" : null;

    /// <summary>Builds projects, and those that they reference, in the Release configuration.</summary>
    /// <param name="projects">The directories of the projects, relative to the repository.</param>
    public static async Task BuildAsync(IEnumerable<string> projects, CancellationToken cancellation)
    {
        await using var dotnet = new DotNet();

        // With a solution filter, a single run of MSBuild restores and builds all projects.
        var files = projects.Distinct().Select(project => $"{project}/{Path.GetFileName(project)}.csproj");
        var solution = new JsonObject
        {
            ["path"] = Path.Join(Paths.Root, Paths.Solution),
            ["projects"] = new JsonArray([.. files.Select(file => JsonValue.Create(file))]),
        };
        var filter = Path.Join(dotnet._scope.Directory, "HaAgent.slnf");
        await File.WriteAllTextAsync(filter, new JsonObject { ["solution"] = solution }.ToString(), cancellation);
        await dotnet.CompileAsync(["build", filter], cancellation);
    }

    /// <summary>Like <see cref="BuildAsync"/>, but prints the progress to standard error.</summary>
    public static async Task BuildWithProgressAsync(IReadOnlyList<string> projects, CancellationToken cancellation)
    {
        await Console.Error.WriteLineAsync($"Compiling {string.Join(", ", projects.Select(Path.GetFileName))} ...");
        await ProgressTimer.ShowCompilationAsync(BuildAsync(projects, cancellation));
    }

    /// <summary>Compiles a project to a native executable in <paramref name="output"/>.</summary>
    public async Task PublishNativeAsync(
        string project,
        TargetArchitecture target,
        string output,
        CancellationToken cancellation
    ) =>
        await CompileAsync(
            [
                "publish",
                project,
                "--runtime",
                target.Runtime,
                "--self-contained",
                "--output",
                output,
                // Use separate intermediate files, so that the native build and the ordinary build do not invalidate
                // each other.
                "--artifacts-path",
                Paths.NativeBuild,
                // Use a temporary lock file, because the committed ones do not list the native compiler.
                "-p:NuGetLockFilePath=obj/publish.lock.json",
                "-p:PublishAot=true",
                $"-p:SysRoot={await Sysroot.GetAsync(target, cancellation)}",
                $"-p:ObjCopyName={target.GetTool("objcopy")}",
                "-p:IlcTreatWarningsAsErrors=false",
                "-p:DebugType=none",
                "-p:StaticWebAssetsEnabled=false",
            ],
            cancellation
        );

    /// <summary>Runs an MSBuild-based command in the Release configuration.</summary>
    /// <exception cref="BuildException">The command failed or printed a warning.</exception>
    public async Task CompileAsync(IReadOnlyList<string> arguments, CancellationToken cancellation)
    {
        string[] options =
        [
            "--configuration",
            "Release",
            "--verbosity",
            "quiet",
            "-terminalLogger:off",
            "-nodeReuse:false",
            "-p:UseSharedCompilation=true",
            $"-p:SharedCompilationId={_privateCompilerId}",
        ];
        var output = await RunAsync([.. arguments, .. options], cancellation);
        var warnings = output.Split('\n').Where(IsUnexpectedWarning).Distinct().ToList();
        if (warnings.Count > 0)
        {
            throw new BuildException($"Warnings are treated as errors:\n{string.Join('\n', warnings)}");
        }
    }

    /// <summary>Runs any command of the SDK and returns its output.</summary>
    /// <exception cref="BuildException">The command failed.</exception>
    public Task<string> RunAsync(IReadOnlyList<string> arguments, CancellationToken cancellation) =>
        _scope.RunQuietlyAsync(
            new Invocation("dotnet", arguments)
            {
                IdlePriority = idlePriority,
                Timeout = TimeSpan.FromMinutes(30),
                MayStartDaemon = _privateCompilerId is null,
            },
            cancellation
        );

    public async ValueTask DisposeAsync()
    {
        await _scope.DisposeAsync();
        if (_privateCompilerId is not null)
        {
            File.Delete($"/tmp/{_privateCompilerId}"); // the socket of the compiler server, which was killed
        }
    }

    // The native compiler adds a category, as in "ILC : AOT analysis warning IL3050".
    private static bool IsUnexpectedWarning(string line) =>
        line.Contains(" warning ", StringComparison.Ordinal) && !line.Contains(KnownWarning, StringComparison.Ordinal);
}
