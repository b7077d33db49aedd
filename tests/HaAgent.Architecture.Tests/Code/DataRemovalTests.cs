using HaAgent.Architecture.Tests.Sources;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace HaAgent.Architecture.Tests.Code;

public class DataRemovalTests
{
    /// <summary>These types delete slots, saved WAL, logs, links or temporary files, but no data directory.</summary>
    private static readonly string[] OwnersOfOtherDirectories =
    [
        "ArchiveBacklog",
        "ArchiveReader",
        "DivergedWalArchive",
        "DivergedWalSaver",
        "KeptWalDirectory",
        "LaterTablespaces",
        "ParameterDryRun",
        "PrivateServer",
        "RestoredDatabases",
        "RewindRelay",
        "SlotFiles",
        "StepLogs",
        "UnixFileSystem",
    ];

    [Fact]
    public void OnlyOneFunctionDeletesDataDirectories()
    {
        var deletions =
            from file in SourceFile.All
            let type = Path.GetFileNameWithoutExtension(file.Path)
            where file.IsProduct && type != "UnusedData" && !OwnersOfOtherDirectories.Contains(type)
            from name in file.Find<MemberAccessExpressionSyntax>()
            where DeletesTree(name)
            select file.Locate(name);

        Findings.AssertNone(deletions, "Delete a server's data with UnusedData.Delete.");
    }

    private static bool DeletesTree(MemberAccessExpressionSyntax method) =>
        method.Name.Identifier.Text switch
        {
            "DeleteDirectoryIfExists" => true,
            "Delete" when method.Parent is InvocationExpressionSyntax call => call.ArgumentList.Arguments.Any(
                argument => argument.Expression.ToString() == "true"
            ),
            _ => false,
        };
}
