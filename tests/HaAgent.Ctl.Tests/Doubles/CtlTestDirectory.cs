namespace HaAgent.Ctl.Tests.Doubles;

/// <summary>A temporary directory for a test's files and scripts. Its name contains a space, to test quoting.</summary>
internal sealed class CtlTestDirectory : IDisposable
{
    public string Path { get; } = Directory.CreateTempSubdirectory("haagentctl tests ").FullName;

    public string Write(string name, string text)
    {
        var file = System.IO.Path.Combine(Path, name);
        File.WriteAllText(file, text);
        return file;
    }

    /// <summary>Writes an executable shell script and returns its path.</summary>
    public string WriteScript(string name, string commands)
    {
        var file = Write(name, $"#!/bin/sh\n{commands}\n");
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(file, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        }

        return file;
    }

    public string Read(string name) => File.ReadAllText(System.IO.Path.Combine(Path, name));

    public void Dispose() => Directory.Delete(Path, recursive: true);
}
