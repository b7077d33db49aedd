using System.CommandLine;
using System.Security;
using System.Text.RegularExpressions;
using HaAgent.Build.Common;
using HaAgent.Build.Compilation;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Verbs;

/// <summary>The verb <c>audit</c>, which runs NuGet's audit on the direct and the indirect dependencies.</summary>
internal static partial class AuditVerb
{
    private const string NuGetOrg = "https://api.nuget.org/v3/index.json";

    public static Command Create(CancellationToken cancellation)
    {
        var source = new Option<string>("--source")
        {
            Description = "The NuGet feed that lists the vulnerabilities.",
            DefaultValueFactory = _ => NuGetOrg,
        };
        var command = new Command("audit", "Scan the NuGet packages for known vulnerabilities.") { source };
        command.SetAction(async result => Report(await RestoreAsync(result.GetRequiredValue(source), cancellation)));
        return command;
    }

    private static async Task<string> RestoreAsync(string source, CancellationToken cancellation)
    {
        // NuGet warns about a feed without vulnerability data only if that feed is listed in auditSources.
        var settings = $"""
            <configuration>
              <packageSources><add key="nuget.org" value="{NuGetOrg}" /></packageSources>
              <auditSources>
                <add key="audit" value="{SecurityElement.Escape(source)}" allowInsecureConnections="true" />
              </auditSources>
            </configuration>
            """;
        await using var scope = new ProcessScope();
        var file = Path.Join(scope.Directory, "nuget.config");
        await File.WriteAllTextAsync(file, settings, cancellation);
        await using var dotnet = new DotNet();
        string[] restore =
        [
            "restore",
            Paths.Solution,
            $"--configfile={file}",
            $"--artifacts-path={scope.Directory}",
            "--no-http-cache",
            "-terminalLogger:off",
            "-p:NuGetAudit=true;NuGetAuditMode=all;NuGetAuditLevel=low;TreatWarningsAsErrors=false",
        ];
        return await dotnet.RunAsync(restore, cancellation);
    }

    private static void Report(string output)
    {
        var vulnerabilities = Vulnerability().Matches(output).Select(match => match.Value).Distinct().ToList();
        if (vulnerabilities.Count > 0)
        {
            throw new BuildException($"Some packages are vulnerable:\n{string.Join('\n', vulnerabilities)}");
        }

        if (UnavailableSource().Match(output) is not { Success: true } reason)
        {
            Console.WriteLine("No NuGet package has a known vulnerability.");
            return;
        }

        var message = $"The packages were not scanned. {reason.Value}";
        if (Environment.GetEnvironmentVariable("CI") is not null)
        {
            throw new BuildException(message);
        }

        Console.WriteLine(message);
    }

    [GeneratedRegex(@"NU190[1-4]: [^\[\n]+")]
    private static partial Regex Vulnerability();

    [GeneratedRegex(@"NU190[05]: [^\[\n]+")]
    private static partial Regex UnavailableSource();
}
