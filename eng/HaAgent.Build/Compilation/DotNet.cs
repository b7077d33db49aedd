using HaAgent.Build.Common;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Compilation;

/// <summary>
/// Runs the .NET SDK. All commands of one instance share a compiler server, which is stopped on disposal.
/// </summary>
/// <param name="idlePriority">Whether the commands get only the CPU time that other processes leave unused.</param>
internal sealed class DotNet(bool idlePriority = false) : IAsyncDisposable
{
    // The trimmer warns about the JSON formatter of Google.Protobuf, which the product never calls.
    private const string KnownWarning = "IL2104: Assembly 'Google.Protobuf'";

    private readonly ProcessScope _scope = new();

    // Each instance has its own compiler server. That server runs at the same priority as the commands, and can be
    // stopped without disturbing other builds.
    private readonly string _compilerId = $"haagent-csc-{Guid.NewGuid():N}";

    /// <summary>Builds a project, or the solution, in the Release configuration.</summary>
    public static async Task BuildAsync(string project, CancellationToken cancellation)
    {
        await using var dotnet = new DotNet();
        await dotnet.CompileAsync(["build", project], cancellation);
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
                "-p:RunAnalyzers=false",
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
            $"-p:SharedCompilationId={_compilerId}",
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
            new Invocation("dotnet", arguments) { IdlePriority = idlePriority, Timeout = TimeSpan.FromMinutes(30) },
            cancellation
        );

    public async ValueTask DisposeAsync()
    {
        await _scope.DisposeAsync();
        File.Delete($"/tmp/{_compilerId}"); // the socket of the compiler server, which was killed
    }

    // The native compiler adds a category, as in "ILC : AOT analysis warning IL3050".
    private static bool IsUnexpectedWarning(string line) =>
        line.Contains(" warning ", StringComparison.Ordinal) && !line.Contains(KnownWarning, StringComparison.Ordinal);
}
