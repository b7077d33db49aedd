using System.Text.RegularExpressions;
using HaAgent.Testing;

namespace HaAgent.EndToEnd.Tests.Examples;

/// <summary>The commands on a page of the manual.</summary>
/// <param name="path">The path of the page, relative to the root of the repository.</param>
/// <param name="replacements">The names, addresses and paths on the page that differ in the test.</param>
internal sealed partial class DeploymentPage(string path, params (string OnPage, string InTest)[] replacements)
{
    private readonly string _text = replacements.Aggregate(
        File.ReadAllText(Path.Join(Checkout.RootDirectory, path)),
        (text, replacement) => text.Replace(replacement.OnPage, replacement.InTest, StringComparison.Ordinal)
    );

    /// <summary>The second-level headings, in their order.</summary>
    public IReadOnlyList<string> Headings => [.. _text.Split("\n## ").Skip(1).Select(text => text.Split('\n')[0])];

    /// <summary>Returns the shell blocks below a second-level heading, in their order.</summary>
    /// <remarks>The first line of a block names its hosts, as in <c># On db1 and db2:</c>.</remarks>
    public IReadOnlyList<(IReadOnlyList<string> Hosts, string Script)> GetSteps(string heading)
    {
        var scripts = GetSection(heading).Split("```sh\n").Skip(1).Select(block => block.Split("```")[0]).ToList();
        Assert.NotEmpty(scripts);
        return [.. scripts.Select(script => (GetHosts(script), script))];
    }

    /// <summary>Returns the only code block of a section that contains a text, without its indentation.</summary>
    public string GetBlock(string heading, string text)
    {
        var blocks = GetSection(heading).Split("```").Where((_, index) => index % 2 == 1);
        var lines = blocks.Single(block => block.Contains(text, StringComparison.Ordinal)).Split('\n');
        var indentation = lines[^1].Length; // that of the closing fence
        return string.Join('\n', lines.Skip(1).Select(line => line.Length == 0 ? line : line[indentation..]));
    }

    private string GetSection(string heading) =>
        _text.Split("\n## ").Single(text => text.StartsWith(heading + "\n", StringComparison.Ordinal));

    private static IReadOnlyList<string> GetHosts(string script) =>
        [.. HostName().Matches(script.Split('\n')[0]).Select(match => match.Value)];

    [GeneratedRegex(@"\b[a-z]+\d\b")]
    private static partial Regex HostName();
}
