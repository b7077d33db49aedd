using HaAgent.Build.Common;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Compilation;

/// <summary>Formats the C# sources, checks their formatting, and runs ShellCheck on the shell scripts.</summary>
internal static class Lint
{
    private static readonly string[] RestoreTools = ["tool", "restore"];
    private static readonly string[] ShellScripts =
    [
        "build.sh",
        ".ci/run",
        "tests/HaAgent.Testing/Patroni/unpack.sh",
        "tests/HaAgent.EndToEnd.Tests/Examples/mount-disk.sh",
        .. Paths.GetSourceFiles("packaging/deb", "packaging/examples", "packaging/libexec").Where(IsShellScript),
    ];

    public static async Task FormatAsync(CancellationToken cancellation)
    {
        await using var dotnet = new DotNet();
        await dotnet.RunAsync(RestoreTools, cancellation);
        await dotnet.RunAsync(["csharpier", "format", "."], cancellation);
    }

    /// <summary>Checks the shell scripts and the formatting without changing any file.</summary>
    /// <exception cref="BuildException">A file is not formatted, or ShellCheck reported a problem.</exception>
    public static async Task CheckAsync(CancellationToken cancellation)
    {
        await using var scope = new ProcessScope();
        await scope.RunQuietlyAsync(new Invocation("shellcheck", ShellScripts), cancellation);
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

    private static bool IsShellScript(string file) => File.ReadLines(file).FirstOrDefault() == "#!/bin/sh";
}
