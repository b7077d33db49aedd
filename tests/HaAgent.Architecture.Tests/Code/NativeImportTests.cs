using HaAgent.Architecture.Tests.Sources;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace HaAgent.Architecture.Tests.Code;

public class NativeImportTests
{
    /// <summary>The build program is compiled before all other projects, so it has its own import.</summary>
    [Fact]
    public void OnlyTheLinuxFolderDeclaresImports()
    {
        var imports = SourceFile
            .All.Where(file => file.Folder != "HaAgent.Platform.Linux" && file.Project != "HaAgent.Build")
            .SelectMany(file => file.Find<AttributeSyntax>().Where(IsImport).Select(file.Locate));

        Findings.AssertNone(imports, "Declare these functions in HaAgent.Platform.Linux.Libc.");
    }

    /// <summary>The lease guard loads this project, and must stay small.</summary>
    [Fact]
    public void PlatformProjectUsesNoPackages() =>
        Assert.Empty(Repository.References("HaAgent.Platform", "PackageReference"));

    private static bool IsImport(AttributeSyntax attribute) =>
        attribute.Name.GetLastToken().Text
            is "LibraryImport"
                or "LibraryImportAttribute"
                or "DllImport"
                or "DllImportAttribute";
}
