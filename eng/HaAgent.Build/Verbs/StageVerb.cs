using System.CommandLine;
using System.Runtime.InteropServices;
using HaAgent.Build.Common;
using HaAgent.Build.Compilation;

namespace HaAgent.Build.Verbs;

/// <summary>The verb <c>stage</c>, which copies the ordinary executables to where every user can run them.</summary>
internal static class StageVerb
{
    private const UnixFileMode ExecutableByAll = (UnixFileMode)0b111_101_101; // 755

    private static readonly (string Project, string Name)[] Programs =
    [
        ("src/HaAgent", "haagent"),
        ("src/HaAgent.Ctl", "haagentctl"),
    ];

    public static Command Create(CancellationToken cancellation)
    {
        var directory = new Argument<string?>("directory")
        {
            Description = "The default is a new directory in /tmp.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var command = new Command("stage", "Put the ordinary executables where the user postgres can run them.")
        {
            directory,
        };
        command.SetAction(result =>
            RunAsync(result.GetValue(directory) ?? $"/tmp/haagent-stage-{Path.GetRandomFileName()[..8]}", cancellation)
        );
        return command;
    }

    /// <summary>Prints only the directory to standard output, so that a script can read it.</summary>
    private static async Task RunAsync(string directory, CancellationToken cancellation)
    {
        directory = Path.GetFullPath(directory);
        if (FindPrivateDirectory(directory) is { } obstacle)
        {
            throw new BuildException($"Other users cannot enter {obstacle}. Choose a directory below /tmp or /opt.");
        }

        await DotNet.BuildWithProgressAsync([.. Programs.Select(program => program.Project)], cancellation);
        try
        {
            Stage(directory);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new BuildException($"Could not write to {directory}: {e.Message}");
        }

        await Console.Error.WriteLineAsync("haagent and haagentctl are in this directory:");
        Console.WriteLine(directory);
    }

    private static void Stage(string directory)
    {
        var files = Path.Join(directory, "haagent-files");
        var runtime = ProvideRuntime(Path.Join(files, "dotnet"));
        foreach (var (project, name) in Programs)
        {
            CopyDirectory(Path.GetDirectoryName(Paths.GetExecutable(project))!, Path.Join(files, name));

            // The agent's project turns tiered compilation off, which doubles the CPU time of a short run.
            // The compiler's thread must not exit, because the runtime aborts if it cannot start another one.
            var script = $"""
                #!/bin/sh
                export DOTNET_ROOT={Quote(runtime)} DOTNET_EnableDiagnostics=0 DOTNET_EnableWriteXorExecute=0
                export DOTNET_TieredCompilation=1 DOTNET_TC_CallCountThreshold=4000
                export DOTNET_TC_BackgroundWorkerTimeoutMs=7FFFFFFF
                exec {Quote(Path.Join(files, name, name))} "$@"

                """;
            ReplaceFile(Path.Join(directory, name), file => File.WriteAllText(file, script));
        }
    }

    /// <summary>Returns the root of the .NET installation, or of a copy if other users cannot access it.</summary>
    private static string ProvideRuntime(string copy)
    {
        // The runtime directory is ROOT/shared/Microsoft.NETCore.App/VERSION.
        var root = Path.GetFullPath("../../..", RuntimeEnvironment.GetRuntimeDirectory());
        if (FindPrivateDirectory(root) is null)
        {
            return root;
        }

        CopyDirectory(Path.Join(root, "host"), Path.Join(copy, "host"));
        CopyDirectory(Path.Join(root, "shared"), Path.Join(copy, "shared"));
        return copy;
    }

    /// <summary>Returns a directory on the path that other users cannot enter, or null.</summary>
    private static string? FindPrivateDirectory(string path)
    {
        for (var directory = new DirectoryInfo(path); directory is not null; directory = directory.Parent)
        {
            if (directory.Exists && !directory.UnixFileMode.HasFlag(UnixFileMode.OtherExecute))
            {
                return directory.FullName;
            }
        }

        return null;
    }

    private static void CopyDirectory(string source, string destination)
    {
        foreach (var file in Directory.EnumerateFiles(source, "*", SearchOption.AllDirectories))
        {
            ReplaceFile(Path.Join(destination, Path.GetRelativePath(source, file)), copy => File.Copy(file, copy));
        }
    }

    private static void ReplaceFile(string path, Action<string> write)
    {
        CreateDirectory(Path.GetDirectoryName(path)!);

        // Do not overwrite the file in place, because a running agent may have mapped it into memory.
        File.Delete(path);
        write(path);
        File.SetUnixFileMode(path, ExecutableByAll);
    }

    /// <summary>Creates a directory and its missing parents with mode 755, regardless of the umask.</summary>
    private static void CreateDirectory(string path)
    {
        if (!Directory.Exists(path))
        {
            CreateDirectory(Path.GetDirectoryName(path)!);
            Directory.CreateDirectory(path).UnixFileMode = ExecutableByAll;
        }
    }

    private static string Quote(string text) => $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'";
}
