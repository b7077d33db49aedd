using HaAgent.Build.Common;
using HaAgent.Build.Compilation;
using HaAgent.Build.Processes;
using HaAgent.Build.Servers;

namespace HaAgent.Build.Verbs;

/// <summary>Measures which lines in <c>src</c> the unit, simulation and integration tests execute.</summary>
/// <remarks>The end-to-end tests are not measured, because they run the product in separate processes.</remarks>
internal static class CoverageReport
{
    private const string Collector =
        "XPlat Code Coverage;SingleHit=true;IncludeTestAssembly=false;"
        + "Include=[HaAgent.Model]*,[HaAgent.Diagnostics]*,[HaAgent.Runtime]*,"
        + "[HaAgent.Configuration]*,[HaAgent.Core]*,[HaAgent.Dcs]*,[HaAgent.Guard]*,[HaAgent.Platform]*,"
        + "[HaAgent.Operations]*,[HaAgent.Hosting]*,[HaAgent.Features]*,"
        + "[HaAgent.Postgres]*,[haagent]*,[haagentctl]*;ExcludeByFile=**/obj/**";

    /// <summary>Runs the tests and writes the report, even if a test fails.</summary>
    /// <returns>The exit code of the tests.</returns>
    public static async Task<int> WriteAsync(CancellationToken cancellation)
    {
        var report = Path.Join(Paths.Artifacts, "coverage");
        Paths.DeleteDirectory(report);
        await ConsulDownload.EnsureAsync(cancellation);
        await using var dotnet = new DotNet();
        await dotnet.RunAsync(["tool", "restore"], cancellation);
        await dotnet.CompileAsync(["build", Paths.Solution], cancellation);

        await using var scope = new ProcessScope(inMemory: true);
        var results = Path.Join(scope.Directory, "results");
        string[] test =
        [
            "test",
            Paths.Solution,
            "--configuration",
            "Release",
            "--no-build",
            "-terminalLogger:off",
            "-maxCpuCount:1",
            "--filter",
            "Category!=EndToEnd&Tier!=Slow",
            "--collect",
            Collector,
            "--results-directory",
            results,
        ];

        // Instrumented code is slow, so run only a few random simulations.
        var invocation = new Invocation("dotnet", test) { Environment = [new("HAAGENT_SIM_HISTORIES", "10")] };
        var exitCode = await scope.RunAsync(invocation, cancellation);

        string[] generate =
        [
            "reportgenerator",
            $"-reports:{results}/*/coverage.cobertura.xml",
            $"-targetdir:{report}",
            "-reporttypes:Html;Cobertura;TextSummary",
            "-title:HaAgent",
        ];
        await dotnet.RunAsync(generate, cancellation);

        // The summary lists the totals, then each assembly with its classes indented below it.
        var totals = File.ReadLines(Path.Join(report, "Summary.txt")).Where(IsTotal);
        Console.WriteLine($"\n{string.Join('\n', totals)}\nThe report is {Paths.ToRelative(report)}/index.html.");
        return exitCode;
    }

    private static bool IsTotal(string line) =>
        line.Contains(" coverage: ", StringComparison.Ordinal) || (line.EndsWith('%') && !line.StartsWith(' '));
}
