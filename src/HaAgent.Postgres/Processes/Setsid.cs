using HaAgent.Postgres.FileSystem;

namespace HaAgent.Postgres.Processes;

/// <summary>Locates util-linux's <c>setsid</c>, which starts the postmaster in a new session.</summary>
internal static class Setsid
{
    public static string? Find() =>
        (Environment.GetEnvironmentVariable("PATH") ?? "")
            .Split(':', StringSplitOptions.RemoveEmptyEntries)
            .Concat(["/usr/bin", "/bin"])
            .Select(directory => Path.Combine(directory, "setsid"))
            .FirstOrDefault(UnixFileSystem.IsExecutable);
}
