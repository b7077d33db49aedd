using HaAgent.Architecture.Tests.Sources;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace HaAgent.Architecture.Tests.Code;

/// <summary>The dependencies between the folders of one project. The root of the project counts as a folder.</summary>
internal sealed class FolderGraph
{
    private readonly ILookup<string, string> _foldersByType;
    private readonly ILookup<string, Import> _importsByFolder;

    public FolderGraph(IReadOnlyList<SourceFile> files)
    {
        _foldersByType = files
            .SelectMany(file => file.Types.Select(type => (type.Identifier.Text, file.Folder)))
            .ToLookup(type => type.Text, type => type.Folder);
        _importsByFolder = files.SelectMany(FindImports).ToLookup(import => import.From);
    }

    /// <summary>Describes each dependency that is part of a cycle.</summary>
    public IEnumerable<string> FindCycles() =>
        _importsByFolder
            .SelectMany(imports => imports.GroupBy(import => (import.From, import.To), import => import.Example))
            .Where(edge => Reaches(edge.Key.To, edge.Key.From, visited: []))
            .Select(edge => $"{edge.Key.From} -> {edge.Key.To}: {string.Join(", ", edge.Distinct().Take(5))}");

    private bool Reaches(string from, string to, HashSet<string> visited) =>
        from == to || (visited.Add(from) && _importsByFolder[from].Any(import => Reaches(import.To, to, visited)));

    private IEnumerable<Import> FindImports(SourceFile file)
    {
        var fileName = Path.GetFileName(file.Path);
        var usings = file.Root.Usings.Select(directive => directive.NamespaceOrType.ToString()).ToHashSet();
        var explicitImports = usings.Select(name => new Import(file.Folder, name, fileName));

        // A type can also be used without a directive: from an enclosing namespace, or by its qualified name.
        var typeImports =
            from name in file.Find<SimpleNameSyntax>()
            from folder in _foldersByType[name.Identifier.Text]
            where folder != file.Folder && CanReferTo(name, folder, file)
            select new Import(file.Folder, folder, $"{fileName} uses {name.Identifier}");

        return typeImports.Concat(explicitImports).Where(import => import.To != file.Folder);
    }

    private static bool CanReferTo(SimpleNameSyntax name, string folder, SourceFile file) =>
        name.Parent switch
        {
            QualifiedNameSyntax qualified when qualified.Right == name => IsNamedBy(folder, qualified.Left),
            MemberAccessExpressionSyntax access when access.Name == name => IsNamedBy(folder, access.Expression),
            MemberBindingExpressionSyntax or NameColonSyntax or InvocationExpressionSyntax => false,
            AssignmentExpressionSyntax assignment when assignment.Left == name => false,
            _ => file.Folder.StartsWith(folder + ".", StringComparison.Ordinal),
        };

    private static bool IsNamedBy(string folder, ExpressionSyntax qualifier) =>
        $".{folder}".EndsWith($".{qualifier}", StringComparison.Ordinal);

    private sealed record Import(string From, string To, string Example);
}
