using System.Text.RegularExpressions;
using HaAgent.Build.Common;
using HaAgent.Build.Compilation;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Linting;

/// <summary>Runs ShellCheck on every shell script of the repository.</summary>
internal static partial class ShellLint
{
    /// <summary>False findings in scripts that are older than this check. A new script uses a directive.</summary>
    private static readonly Dictionary<string, string> ExcludedCodes = new()
    {
        // The braces belong to Jinja.
        ["packaging/ansible/roles/haagent/templates/haagent-etcdctl.j2"] = "SC1083",

        // The scripts that source this file use its variables.
        ["packaging/helm/files/common.sh"] = "SC2034",

        // Another shell expands the expressions in single quotes.
        ["tests/HaAgent.Testing/Kubernetes/cluster.sh"] = "SC2016",
        ["tests/HaAgent.Testing/Kubernetes/release.sh"] = "SC2016",
    };

    [GeneratedRegex(@"^#!.*[/ ](ba|da|k)?sh(\s|$)")]
    private static partial Regex Shebang { get; }

    /// <exception cref="BuildException">ShellCheck reported a problem.</exception>
    public static async Task CheckAsync(CancellationToken cancellation)
    {
        await using var scope = new ProcessScope();
        var scripts = (await Git.ListFilesAsync(cancellation)).Where(IsShellScript);
        foreach (var group in scripts.GroupBy(ExcludedCodes.GetValueOrDefault))
        {
            string[] exclusion = group.Key is { } codes ? [$"--exclude={codes}"] : [];
            string[] arguments = ["--external-sources", "--source-path=SCRIPTDIR", .. exclusion, .. group];
            await scope.RunQuietlyAsync(new Invocation("shellcheck", arguments), cancellation);
        }
    }

    private static bool IsShellScript(string file) =>
        file.EndsWith(".sh", StringComparison.Ordinal)
        || Shebang.IsMatch(File.ReadLines(Path.Join(Paths.Root, file)).FirstOrDefault() ?? "");
}
