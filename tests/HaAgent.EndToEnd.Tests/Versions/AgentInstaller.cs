using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Versions;

/// <summary>Replaces the executables of a test node.</summary>
internal static class AgentInstaller
{
    /// <summary>Installs a build at the agent's path, and unlinks the old executables as a package does.</summary>
    /// <remarks>
    /// The path is a link to a new directory, because a managed agent loads its libraries for as long as it runs.
    /// </remarks>
    public static void Install(TestNode node, string agent)
    {
        var directory = TempDirectory.CreateIn(node.RootDirectory, $"programs-{Guid.NewGuid():N}");
        foreach (var file in AgentBinaries.GetProgramFiles(agent))
        {
            File.Copy(file, Path.Join(directory, Path.GetFileName(file)));
        }

        node.AgentProgram = Path.Join(node.RootDirectory, "haagent");
        if (new FileInfo(node.AgentProgram).LinkTarget is { } previous)
        {
            Array.ForEach([node.AgentProgram, previous, previous + "-guard"], File.Delete);
        }

        File.CreateSymbolicLink(node.AgentProgram, Path.Join(directory, "haagent"));
    }
}
