namespace HaAgent.Configuration.Tests;

/// <summary>A temporary directory that is deleted on disposal.</summary>
internal sealed class TempConfigDirectory : IDisposable
{
    public string Path { get; } = Directory.CreateTempSubdirectory("haagent-config-").FullName;

    public string WriteFile(string name, string text)
    {
        var path = System.IO.Path.Combine(Path, name);
        System.IO.File.WriteAllText(path, text);
        return path;
    }

    public void Dispose() => Directory.Delete(Path, recursive: true);
}
