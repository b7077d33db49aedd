using HaAgent.Build.Common;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Servers;

/// <summary>
/// Unpacks packages of another Debian suite without installing them. This does not require root. All state
/// of apt is kept in the temporary directory of the scope.
/// </summary>
internal sealed class DebianArchive(ProcessScope scope, CancellationToken cancellation)
{
    private const string Keyring = "/usr/share/keyrings/debian-archive-keyring.gpg";

    private string Archives => Path.Join(scope.Directory, "cache/archives");

    /// <summary>Downloads the package lists of the suites.</summary>
    /// <exception cref="BuildException">The download failed.</exception>
    public async Task UpdateAsync(params IEnumerable<string> suites)
    {
        if (!File.Exists(Keyring))
        {
            throw new BuildException("A download from Debian needs the package \"debian-archive-keyring\".");
        }

        Directory.CreateDirectory(Path.Join(scope.Directory, "state/lists/partial"));
        Directory.CreateDirectory(Path.Join(Archives, "partial"));
        await File.WriteAllTextAsync(Path.Join(scope.Directory, "status"), "", cancellation);
        await File.WriteAllLinesAsync(
            Path.Join(scope.Directory, "sources.list"),
            suites.Select(suite => $"deb [signed-by={Keyring}] http://deb.debian.org/debian {suite} main"),
            cancellation
        );
        await RunAptAsync("update");
    }

    /// <summary>Runs an <c>apt-get</c> command that downloads packages, and unpacks these into a directory.</summary>
    /// <exception cref="BuildException">The download failed.</exception>
    public async Task UnpackAsync(string destination, params string[] aptArguments)
    {
        await RunAptAsync(aptArguments);
        foreach (var package in Directory.GetFiles(Archives, "*.deb"))
        {
            await RunAsync("dpkg-deb", ["--extract", package, destination]);
        }
    }

    /// <summary>Runs a program and returns its output.</summary>
    public Task<string> RunAsync(string program, string[] arguments) =>
        scope.RunQuietlyAsync(
            new Invocation(program, arguments) { WorkingDirectory = Archives, Timeout = TimeSpan.FromMinutes(5) },
            cancellation
        );

    private Task<string> RunAptAsync(params string[] arguments) =>
        RunAsync(
            "apt-get",
            [
                .. arguments,
                $"--option=Dir::Etc::SourceList={scope.Directory}/sources.list",
                "--option=Dir::Etc::SourceParts=-",
                $"--option=Dir::State={scope.Directory}/state",
                $"--option=Dir::State::status={scope.Directory}/status",
                $"--option=Dir::Cache={scope.Directory}/cache",
                "--option=Debug::NoLocking=true",
            ]
        );
}
