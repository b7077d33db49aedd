using System.Reflection;
using System.Runtime.InteropServices;
using HaAgent.Testing;

[assembly: AssemblyFixture(typeof(HaAgent.Shared.Servers.TemplateCluster))]

namespace HaAgent.Shared.Servers;

/// <summary>
/// An assembly fixture that provides an initialized data directory. Tests copy the directory, which is much faster than
/// running initdb. If the tests run as root, the fixture also switches to the service user.
/// </summary>
public sealed class TemplateCluster : IDisposable
{
    private static readonly Lazy<string> RootDirectory = new(() => TestServer.CreateTempDirectory());

    private static readonly Lazy<Task<string>> Template = new(async () =>
    {
        await using var server = await TestServer.StartPrimaryAsync(
            "template",
            rootDirectory: RootDirectory.Value,
            fresh: true
        );
        await server.StopAsync();
        return server.Options.DataDirectory;
    });

    private readonly bool _startedAsRoot = ServiceUser.IsRoot;

    /// <summary>Runs before the first test, but after the test runner has opened its own files.</summary>
    public TemplateCluster()
    {
        if (_startedAsRoot)
        {
            LoadAllLibraries();
            ServiceUser.Become();
        }
    }

    public static Task<string> GetDirectoryAsync() => Template.Value;

    public void Dispose()
    {
        if (RootDirectory.IsValueCreated)
        {
            Directory.Delete(RootDirectory.Value, recursive: true);
        }

        // The test runner returns to its original directory and writes its report, which may both require root.
        if (_startedAsRoot)
        {
            ServiceUser.Revert();
        }
    }

    /// <summary>
    /// Loads all libraries in advance. The runtime would load them on first use, when the process runs as the service
    /// user and may have no access to them.
    /// </summary>
    private static void LoadAllLibraries()
    {
        foreach (var file in ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(':'))
        {
            Assembly.Load(Path.GetFileNameWithoutExtension(file));
        }

        foreach (var file in Directory.GetFiles(RuntimeEnvironment.GetRuntimeDirectory(), "libSystem.*.so"))
        {
            NativeLibrary.TryLoad(file, out _);
        }
    }
}
