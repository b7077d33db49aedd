using HaAgent.Build.Common;
using HaAgent.Build.Compilation;
using HaAgent.Build.Processes;
using HaAgent.Build.Servers;

namespace HaAgent.Build.Linting;

/// <summary>
/// Runs the linters and the type checkers on the JavaScript and Python files that <c>eng/unchecked-files.txt</c> does
/// not list. The type checkers skip the tests.
/// </summary>
internal static class ScriptLint
{
    private static readonly string[] UncheckedFiles = File.ReadAllLines(
        Path.Join(Paths.Root, "eng/unchecked-files.txt")
    );

    /// <exception cref="BuildException">The tools cannot be installed, or ESLint or tsc reported a problem.</exception>
    public static async Task CheckJavaScriptAsync(CancellationToken cancellation)
    {
        // The list is never empty, because it includes ESLint's configuration.
        var files = await FindFilesAsync([".js", ".mjs", ".cjs"], cancellation);
        await using var scope = new ProcessScope();
        string[] install = ["ci", "--include=dev", "--prefer-offline", "--ignore-scripts", "--no-audit"];
        await scope.RunQuietlyAsync(new Invocation("npm", install), cancellation);
        await scope.RunQuietlyAsync(
            new Invocation("node_modules/.bin/eslint", ["--max-warnings=0", .. files]),
            cancellation
        );

        string[] checks = ["--noEmit", "--allowJs", "--checkJs", "--strict", "--skipLibCheck", "--pretty", "false"];
        string[] language = ["--target", "esnext", "--module", "preserve"];
        var log = Path.Join(scope.Directory, "tsc.log");
        var tsc = new Invocation("node_modules/.bin/tsc", [.. checks, .. language, .. files.Where(IsSource)]);
        var exitCode = await scope.RunAsync(tsc with { LogFile = log }, cancellation);
        var output = await File.ReadAllLinesAsync(log, cancellation);
        var errors = RemoveErrorsIn(UncheckedFiles, output);
        if (exitCode != 0 && (errors.Count > 0 || output.Length == 0))
        {
            throw new BuildException($"\"tsc\" failed with exit code {exitCode}:\n{string.Join('\n', errors)}");
        }
    }

    /// <exception cref="BuildException">The tools cannot be installed, or Ruff or mypy reported a problem.</exception>
    public static async Task CheckPythonAsync(CancellationToken cancellation)
    {
        var files = await FindFilesAsync([".py"], cancellation);
        if (files.Count == 0)
        {
            return;
        }

        var tools = await CondaForge.GetPythonCheckersAsync(cancellation);
        await using var scope = new ProcessScope();
        await scope.RunQuietlyAsync(
            new Invocation(Path.Join(tools, "ruff"), ["check", "--no-cache", .. files]),
            cancellation
        );

        // The files form no package, and one run of mypy would reject two files with the same name.
        foreach (var file in files.Where(IsSource))
        {
            string[] arguments = [file, "--config-file=eng/mypy.ini", $"--cache-dir={scope.Directory}"];
            await scope.RunQuietlyAsync(new Invocation(Path.Join(tools, "mypy"), arguments), cancellation);
        }
    }

    /// <summary>Returns the output of tsc without the errors in these files.</summary>
    /// <remarks>
    /// tsc has no option to skip an imported file. An error begins with <c>FILE(LINE,COLUMN)</c>, and its further lines
    /// are indented.
    /// </remarks>
    internal static List<string> RemoveErrorsIn(IReadOnlyCollection<string> files, IEnumerable<string> output)
    {
        List<string> remaining = [];
        var isRemoved = false;
        foreach (var line in output)
        {
            isRemoved = line.StartsWith(' ') ? isRemoved : files.Contains(line.Split('(')[0]);
            if (!isRemoved)
            {
                remaining.Add(line);
            }
        }

        return remaining;
    }

    private static async Task<List<string>> FindFilesAsync(string[] extensions, CancellationToken cancellation)
    {
        var files = await Git.ListFilesAsync(cancellation);
        return [.. files.Where(file => extensions.Contains(Path.GetExtension(file))).Except(UncheckedFiles)];
    }

    private static bool IsSource(string file) => !file.Split('/').Contains("tests");
}
