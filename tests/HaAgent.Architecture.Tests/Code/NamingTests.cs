using HaAgent.Architecture.Tests.Sources;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace HaAgent.Architecture.Tests.Code;

public class NamingTests
{
    [Fact]
    public void TypeNamesAreUnique()
    {
        // The parts of a partial type are in one folder, so they count once.
        var duplicates = SourceFile
            .All.SelectMany(file => file.Types.Select(type => (Name: type.Identifier.Text, file.Folder)))
            .Where(type => type.Name != "Program")
            .Distinct()
            .GroupBy(type => type.Name, type => type.Folder)
            .Where(folders => folders.Count() > 1)
            .Select(folders => $"{folders.Key}: {string.Join(", ", folders)}");

        Findings.AssertNone(duplicates, "Give these types different names.");
    }

    [Fact]
    public void NamespacesMatchFolders()
    {
        var mismatches = SourceFile
            .All.Where(file => file.Project != "Shared" && file.Namespace is not null && file.Namespace != file.Folder)
            .Select(file => $"{file.Path}: {file.Namespace}");

        Findings.AssertNone(mismatches, "Use the namespace of the folder.");
    }

    [Fact]
    public void TestClassesEndWithTests()
    {
        var misnamed = SourceFile.All.SelectMany(file =>
            file.Find<ClassDeclarationSyntax>()
                .Where(type => type.Members.Any(IsTest))
                .Where(type => !type.Identifier.Text.EndsWith("Tests", StringComparison.Ordinal))
                .Select(file.Locate)
        );

        Findings.AssertNone(misnamed, "Name each test class after its type or feature, followed by \"Tests\".");
    }

    [Fact]
    public void TestMethodsHaveAtMostOneUnderscore()
    {
        var misnamed = SourceFile.All.SelectMany(file =>
            file.Find<MethodDeclarationSyntax>()
                .Where(method => IsTest(method) && method.Identifier.Text.Count('_') > 1)
                .Select(file.Locate)
        );

        Findings.AssertNone(misnamed, "Name each test like KeepsAcknowledgedRows_WhenCandidateLags.");
    }

    private static bool IsTest(MemberDeclarationSyntax member) =>
        member.AttributeLists.SelectMany(list => list.Attributes).Any(a => a.Name.ToString() is "Fact" or "Theory");
}
