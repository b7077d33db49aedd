namespace HaAgent.Platform.FileSystem;

/// <summary>The two possible paths of a state file that describes a data directory.</summary>
/// <remarks>A file in the run directory is also stored as a <see cref="DirectoryAttribute"/> of that name.</remarks>
public static class SidecarPaths
{
    /// <summary>Returns the usual path.</summary>
    /// <param name="dataDirectory">An absolute path without a final slash.</param>
    public static string NextTo(string dataDirectory, string name) => $"{dataDirectory}.haagent-{name}";

    /// <summary>Returns the path for an agent that cannot write to the parent of the data directory.</summary>
    /// <param name="dataDirectory">An absolute path without a final slash.</param>
    public static string InRunDirectory(string runDirectory, string dataDirectory, string name) =>
        Path.Combine(runDirectory, NextTo(dataDirectory.Replace('/', '-').TrimStart('-'), name));

    /// <summary>
    /// Names the file, and also the attribute if there is one, because that outlasts the file's deletion.
    /// </summary>
    /// <exception cref="IOException">The data directory cannot be examined.</exception>
    public static string Describe(string path, string dataDirectory, string name) =>
        DirectoryAttribute.Read(dataDirectory, name) is null
            ? path
            : $"{path} (also stored in the extended attribute {DirectoryAttribute.GetQualifiedName(name)} of {dataDirectory})";
}
