namespace HaAgent.Build.Common;

/// <summary>Absolute paths in the repository.</summary>
internal static class Paths
{
    public const string Solution = "HaAgent.sln";

    public static string Root { get; } = FindRoot();

    public static string Artifacts => Path.Join(Root, "artifacts");

    public static string Published => Path.Join(Artifacts, "publish");

    /// <summary>The intermediate files of the native compilation.</summary>
    public static string NativeBuild => Path.Join(Artifacts, "native");

    public static string Packages => Path.Join(Artifacts, "packages");

    public static string Packaging => Path.Join(Root, "packaging");

    public static string TestResults => Path.Join(Artifacts, "test-results");

    /// <summary>The files in the root directory that affect the compilation of every project.</summary>
    public static IEnumerable<string> BuildSettings =>
        Directory
            .GetFiles(Root, "Directory.*.props")
            .Order(StringComparer.Ordinal)
            .Concat([Path.Join(Root, "global.json"), Path.Join(Root, ".editorconfig")]);

    /// <summary>Returns the path of the executable that a Release build of a project produces.</summary>
    /// <param name="project">The project's directory, either absolute or relative to the repository.</param>
    public static string GetExecutable(string project) =>
        Path.Combine(Root, project, "bin/Release/net11.0", Path.GetFileName(project));

    public static string ToRelative(string path) => Path.GetRelativePath(Root, path);

    /// <summary>Returns all files below these directories of the repository, except build output.</summary>
    public static IEnumerable<string> GetSourceFiles(params string[] directories) =>
        directories
            .SelectMany(name => Directory.EnumerateFiles(Path.Join(Root, name), "*", SearchOption.AllDirectories))
            .Where(file => !ToRelative(file).Split('/').Any(part => part is "bin" or "obj"))
            .Order(StringComparer.Ordinal);

    public static void DeleteDirectory(string path)
    {
        if (Directory.Exists(path))
        {
            Directory.Delete(path, recursive: true);
        }
    }

    private static string FindRoot()
    {
        var directory = AppContext.BaseDirectory;
        while (!File.Exists(Path.Join(directory, Solution)))
        {
            directory = Path.GetDirectoryName(directory)
                ?? throw new BuildException($"No parent directory of {AppContext.BaseDirectory} contains {Solution}.");
        }

        return directory;
    }
}
