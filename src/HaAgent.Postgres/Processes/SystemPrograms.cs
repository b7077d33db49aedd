using HaAgent.Postgres.FileSystem;

namespace HaAgent.Postgres.Processes;

/// <summary>Locates the programs of the operating system that the agent runs, such as <c>setsid</c>.</summary>
internal static class SystemPrograms
{
    public static string? Find(string name) =>
        (Environment.GetEnvironmentVariable("PATH") ?? "")
            .Split(':', StringSplitOptions.RemoveEmptyEntries)
            .Concat(["/usr/bin", "/bin"])
            .Select(directory => Path.Combine(directory, name))
            .FirstOrDefault(UnixFileSystem.IsExecutable);
}
