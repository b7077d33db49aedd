using HaAgent.Build.Common;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Compilation;

/// <summary>Runs the formatter and the analyzers on the C# sources.</summary>
internal static class Lint
{
    private static readonly string[] RestoreTools = ["tool", "restore"];

    // In a shared directory, the builds with and without analyzers would invalidate each other's output.
    private static string OutputDirectory => Path.Join(Paths.Artifacts, "lint");

    /// <summary>Returns the path of the executable that <see cref="AnalyzeAsync"/> produces for a project.</summary>
    public static string GetExecutable(string name) => Path.Join(OutputDirectory, "bin", name, "release", name);

    /// <summary>Compiles the solution with the analyzers.</summary>
    /// <exception cref="BuildException">The compiler or an analyzer reported a problem.</exception>
    public static async Task AnalyzeAsync(CancellationToken cancellation)
    {
        await using var dotnet = new DotNet();
        string[] arguments = ["build", Paths.Solution, "--artifacts-path", OutputDirectory, "-p:RunAnalyzers=true"];
        await dotnet.CompileAsync(arguments, cancellation);
    }

    public static async Task FormatAsync(CancellationToken cancellation)
    {
        await using var dotnet = new DotNet();
        await dotnet.RunAsync(RestoreTools, cancellation);
        await dotnet.RunAsync(["csharpier", "format", "."], cancellation);
    }

    /// <summary>Checks the formatting without changing any file.</summary>
    /// <exception cref="BuildException">A file is not formatted.</exception>
    public static async Task CheckAsync(CancellationToken cancellation)
    {
        await using var scope = new ProcessScope();
        await scope.RunQuietlyAsync(new Invocation("dotnet", RestoreTools), cancellation);
        try
        {
            await scope.RunQuietlyAsync(new Invocation("dotnet", ["csharpier", "check", "."]), cancellation);
        }
        catch (BuildException e) when (e.Message.Contains("Was not formatted", StringComparison.Ordinal))
        {
            throw new BuildException($"Some files are not formatted. Run \"./build.sh format\".\n{e.Message}");
        }
    }
}
