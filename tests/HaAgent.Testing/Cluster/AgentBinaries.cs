using System.Diagnostics;
using System.Runtime.InteropServices;

namespace HaAgent.Testing.Cluster;

/// <summary>The paths of the executables under test.</summary>
/// <remarks>
/// <c>HAAGENT_BIN</c> and <c>HAAGENTCTL_BIN</c> select the Native AOT executables. Without them, the tests use the
/// output of <c>dotnet build</c> for the same configuration as the tests (Debug or Release). If the
/// <see cref="ServiceUser"/> cannot access an executable or the .NET runtime, for example below <c>/root</c>, a
/// temporary copy is used.
/// </remarks>
public static class AgentBinaries
{
    private static readonly Lazy<string> AgentFile = new(() =>
        FindInEnvironment("HAAGENT_BIN") is { } native ? MakeAccessible(native) : ManagedAgent
    );

    private static readonly Lazy<string> ManagedAgentFile = new(() => PrepareManaged("src/HaAgent", "haagent"));

    private static readonly Lazy<string> DemoFile = new(() => PrepareManaged("tools/HaAgent.Demo", "HaAgent.Demo"));

    private static readonly Lazy<string> RuntimeRoot = new(FindAccessibleRuntime);

    private static readonly Lazy<string> StartupHookFile = new(() =>
        MakeAccessible(FindBuildOutput("tests/HaAgent.Testing.StartupHook", "HaAgent.Testing.StartupHook.dll"))
    );

    private static readonly Lazy<TempDirectory> Copies = new(() =>
    {
        var directory = TempDirectory.Create("bin");
        AppDomain.CurrentDomain.ProcessExit += (_, _) => directory.Dispose();
        return directory;
    });

    public static string Agent => AgentFile.Value;

    public static string Ctl => FindInEnvironment("HAAGENTCTL_BIN") ?? FindBuildOutput("src/HaAgent.Ctl", "haagentctl");

    /// <summary>Whether <see cref="Agent"/> is a native executable, which needs no .NET runtime.</summary>
    public static bool AreNative => !IsManaged(Agent);

    /// <summary>
    /// The managed agent from <c>dotnet build</c>. Unlike the native executable, it loads startup hooks.
    /// </summary>
    public static string ManagedAgent => ManagedAgentFile.Value;

    /// <summary>The assembly that <see cref="AgentBlocker"/> loads into the agent.</summary>
    public static string StartupHook => StartupHookFile.Value;

    /// <summary>The managed demo executable.</summary>
    public static string Demo => DemoFile.Value;

    /// <summary>
    /// Returns the files that an executable needs. A managed executable needs its whole directory. A native one needs
    /// only itself and, in the case of the agent, the lease guard's executable.
    /// </summary>
    public static IEnumerable<string> GetProgramFiles(string file) =>
        IsManaged(file)
            ? Directory.EnumerateFiles(Path.GetDirectoryName(file)!)
            : new[] { file, file + "-guard" }.Where(File.Exists);

    /// <summary>
    /// Returns the directory with the executables of an earlier version, which may be native or managed. Returns null
    /// if <c>HAAGENT_TEST_EARLIER_BUILD</c> is not set.
    /// </summary>
    public static string? FindEarlierBuild()
    {
        if (Environment.GetEnvironmentVariable("HAAGENT_TEST_EARLIER_BUILD") is not { Length: > 0 } directory)
        {
            return null;
        }

        SetRuntimeVariables();
        return directory;
    }

    private static bool IsManaged(string program) => File.Exists(program + ".dll");

    private static string? FindInEnvironment(string variable) =>
        Environment.GetEnvironmentVariable(variable) switch
        {
            null or "" => null,
            var path when File.Exists(path) => path,
            var path => throw new FileNotFoundException($"{variable} is set to {path}, which does not exist."),
        };

    private static string FindBuildOutput(string project, string name)
    {
        var repository = Checkout.RootDirectory
            ?? throw new InvalidOperationException("Outside of a checkout, set HAAGENT_BIN and HAAGENTCTL_BIN.");

        // Take the configuration and the framework from this process's own directory, which is
        // PROJECT/bin/CONFIGURATION/FRAMEWORK.
        var framework = new DirectoryInfo(AppContext.BaseDirectory);
        var file = Path.Join([repository, project, "bin", framework.Parent!.Name, framework.Name, name]);
        return File.Exists(file) ? file : throw new FileNotFoundException($"{file} does not exist. Build {project}.");
    }

    /// <summary>
    /// Returns the path of a managed executable, and sets the environment variables that it will inherit from this
    /// process.
    /// </summary>
    private static string PrepareManaged(string project, string name)
    {
        SetRuntimeVariables();
        return MakeAccessible(FindBuildOutput(project, name));
    }

    private static void SetRuntimeVariables()
    {
        Environment.SetEnvironmentVariable("DOTNET_ROOT", RuntimeRoot.Value);
        Environment.SetEnvironmentVariable("DOTNET_ROOT_X64", RuntimeRoot.Value);

        // The agent's project turns tiered compilation off. Turning it on, and optimizing only after 0x4000 calls,
        // halves the CPU time of a short test.
        Environment.SetEnvironmentVariable("DOTNET_TieredCompilation", "1");
        Environment.SetEnvironmentVariable("DOTNET_TC_CallCountThreshold", "4000");
        Environment.SetEnvironmentVariable("DOTNET_EnableWriteXorExecute", "0");

        // The compiler's thread must not exit, because the runtime aborts if it cannot start another one.
        Environment.SetEnvironmentVariable("DOTNET_TC_BackgroundWorkerTimeoutMs", "7FFFFFFF");

        // A process that is killed would leave its debugger pipes in /tmp.
        Environment.SetEnvironmentVariable("DOTNET_EnableDiagnostics", "0");
    }

    /// <summary>
    /// Returns <paramref name="file"/>, or the path of a temporary copy if the service user cannot access the original.
    /// </summary>
    private static string MakeAccessible(string file)
    {
        if (IsAccessible(file))
        {
            return file;
        }

        var copy = Copies.Value.CreateSubdirectory(Path.GetRandomFileName());
        foreach (var source in GetProgramFiles(file))
        {
            File.Copy(source, Path.Join(copy, Path.GetFileName(source)));
        }

        return Path.Join(copy, Path.GetFileName(file));
    }

    /// <summary>
    /// Returns the root of the .NET installation, or of a copy if the service user cannot access the original.
    /// </summary>
    private static string FindAccessibleRuntime()
    {
        // The runtime directory is ROOT/shared/Microsoft.NETCore.App/VERSION.
        var root = Path.GetFullPath("../../..", RuntimeEnvironment.GetRuntimeDirectory());
        if (IsAccessible(root))
        {
            return root;
        }

        var copy = Copies.Value.CreateSubdirectory("dotnet");
        using var cp = Process.Start("cp", ["-a", Path.Join(root, "host"), Path.Join(root, "shared"), copy]);
        cp.WaitForExit();
        return cp.ExitCode == 0 ? copy : throw new IOException($"Could not copy the .NET runtime to {copy}.");
    }

    private static bool IsAccessible(string path)
    {
        if (!ServiceUser.IsRoot)
        {
            return true;
        }

        var permission = Path.GetExtension(path) == ".dll" ? "-r" : "-x";
        string[] command = [.. ServiceUser.CommandPrefix, "test", permission, path];
        using var test = Process.Start(command[0], command[1..]);
        test.WaitForExit();
        return test.ExitCode == 0;
    }
}
