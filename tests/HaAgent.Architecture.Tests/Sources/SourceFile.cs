using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace HaAgent.Architecture.Tests.Sources;

/// <summary>A parsed C# file.</summary>
/// <param name="Path">The path relative to the root of the repository.</param>
internal sealed record SourceFile(string Path, string Text)
{
    private static readonly string[] SourceDirectories = ["src", "tests", "tools", "eng"];

    /// <summary>All hand-written C# files of the repository.</summary>
    public static IReadOnlyList<SourceFile> All { get; } =
    [
        .. SourceDirectories
            .SelectMany(directory => Repository.Files(directory, "*.cs"))
            .Select(file => new SourceFile(Repository.Relative(file), File.ReadAllText(file))),
    ];

    public CompilationUnitSyntax Root { get; } = CSharpSyntaxTree.ParseText(Text).GetCompilationUnitRoot();

    public bool IsProduct => Path.StartsWith("src/", StringComparison.Ordinal);

    public string Project => Path.Split('/')[1];

    /// <summary>The namespace that corresponds to the file's folder, for example <c>HaAgent.Core.Rules</c>.</summary>
    public string Folder => string.Join('.', Path.Split('/')[1..^1]);

    /// <summary>The declared namespace, or null if the file has top-level statements or only global types.</summary>
    public string? Namespace => Root.Members.OfType<BaseNamespaceDeclarationSyntax>().FirstOrDefault()?.Name.ToString();

    /// <summary>The types that are not nested in another type.</summary>
    public IEnumerable<BaseTypeDeclarationSyntax> Types =>
        Root.DescendantNodes(node => node is not BaseTypeDeclarationSyntax).OfType<BaseTypeDeclarationSyntax>();

    public IEnumerable<T> Find<T>() => Root.DescendantNodes().OfType<T>();

    /// <summary>Returns the position of the node as <c>path:line</c>.</summary>
    public string Locate(SyntaxNode node) => $"{Path}:{node.GetLocation().GetLineSpan().StartLinePosition.Line + 1}";
}
