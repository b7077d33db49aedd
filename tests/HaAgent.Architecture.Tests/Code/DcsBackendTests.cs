using HaAgent.Architecture.Tests.Sources;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace HaAgent.Architecture.Tests.Code;

/// <summary>A new DCS backend must need no change to the code that uses a DCS.</summary>
public class DcsBackendTests
{
    private const string Project = "HaAgent.Dcs";

    private static readonly IReadOnlyList<SourceFile> Outside =
    [
        .. SourceFile.All.Where(file => file.IsProduct && file.Project != Project),
    ];

    /// <summary>The directories of HaAgent.Dcs that contain an implementation of <c>IDcsBackend</c>.</summary>
    private static readonly IReadOnlyList<string> Backends =
    [
        .. from file in SourceFile.All
        where file.Project == Project && file.Find<BaseTypeSyntax>().Any(type => type.ToString() == "IDcsBackend")
        select file.Folder,
    ];

    [Fact]
    public void BackendsAreFound() => Assert.Contains($"{Project}.Etcd", Backends);

    [Fact]
    public void OtherProjectsUseOnlyTheFactoryAndTheContracts() =>
        Findings.AssertNone(
            from file in Outside
            from name in FindQualifiedNames(file)
            where IsIn(name, Project) && name != Project && !IsIn(name, $"{Project}.Contracts")
            select $"{file.Path}: {name}",
            "Extend the interfaces in HaAgent.Dcs/Contracts instead of using a backend."
        );

    [Fact]
    public void OnlyTheFactoryUsesABackendFromOutside() =>
        Findings.AssertNone(
            from file in SourceFile.All
            where file.Project == Project && file.Path != $"src/{Project}/DcsFactory.cs"
            from name in FindQualifiedNames(file)
            where Backends.Any(backend => IsIn(name, backend) && !IsIn(file.Folder, backend))
            select $"{file.Path}: {name}",
            "Move what backends share out of their directories."
        );

    [Fact]
    public void OnlyBackendsAndTheNodeRecordUnwrapTokens() =>
        Findings.AssertNone(
            from file in Outside
            where Path.GetFileName(file.Path) != "NodeRecordFormat.cs"
            from name in file.Find<IdentifierNameSyntax>()
            where name.Identifier.Text == "ToNumber"
            select file.Locate(name),
            "Lease IDs and versions are opaque outside HaAgent.Dcs. Compare them instead."
        );

    private static bool IsIn(string name, string scope) => $"{name}.".StartsWith($"{scope}.", StringComparison.Ordinal);

    private static IEnumerable<string> FindQualifiedNames(SourceFile file) =>
        file.Find<ExpressionSyntax>()
            .Where(node => node is QualifiedNameSyntax or MemberAccessExpressionSyntax)
            .Select(node => node.ToString());
}
