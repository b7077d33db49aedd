using HaAgent.Build.Common;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Compilation;

/// <summary>Builds the documentation site with MkDocs, as <c>mkdocs.yml</c> describes it.</summary>
internal static class DocumentationSite
{
    /// <summary>Writes the site to <c>artifacts/site</c>.</summary>
    /// <exception cref="BuildException">A link is broken, or a page is missing from the navigation.</exception>
    public static async Task BuildAsync(CancellationToken cancellation)
    {
        await using var scope = new ProcessScope();
        await scope.RunQuietlyAsync(new Invocation("mkdocs", ["build", "--strict"]), cancellation);
        Console.WriteLine("The documentation site is at artifacts/site/index.html.");
    }
}
