using System.Text.RegularExpressions;
using HaAgent.Testing;

namespace HaAgent.EndToEnd.Tests.Examples;

/// <summary>The commands on a page of the manual.</summary>
/// <param name="path">The path of the page, relative to the root of the repository.</param>
internal sealed partial class DeploymentPage(string path)
{
    private readonly string _text = File.ReadAllText(Path.Join(Checkout.RootDirectory, path));

    /// <summary>The second-level headings, in their order.</summary>
    public IReadOnlyList<string> Headings => [.. _text.Split("\n## ").Skip(1).Select(text => text.Split('\n')[0])];

    /// <summary>Returns the shell blocks below a second-level heading, in their order.</summary>
    /// <remarks>The first line of a block names its hosts, as in <c># On db1 and db2:</c>.</remarks>
    public IReadOnlyList<(IReadOnlyList<string> Hosts, string Script)> GetSteps(string heading)
    {
        var section = _text.Split("\n## ").Single(text => text.StartsWith(heading + "\n", StringComparison.Ordinal));
        var scripts = section.Split("```sh\n").Skip(1).Select(block => block.Split("```")[0]).ToList();
        Assert.NotEmpty(scripts);
        return [.. scripts.Select(script => (GetHosts(script), script))];
    }

    private static IReadOnlyList<string> GetHosts(string script) =>
        [.. HostName().Matches(script.Split('\n')[0]).Select(match => match.Value)];

    [GeneratedRegex(@"\b[a-z]+\d\b")]
    private static partial Regex HostName();
}
