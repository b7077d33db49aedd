using HaAgent.Testing.Processes;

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
        var file = System.IO.Path.Combine(Path, name);
        TestExecutable.Write(file, $"#!/bin/sh\n{commands}\n");
        return file;
    }

    public string Read(string name) => File.ReadAllText(System.IO.Path.Combine(Path, name));

    public void Dispose() => Directory.Delete(Path, recursive: true);
}
