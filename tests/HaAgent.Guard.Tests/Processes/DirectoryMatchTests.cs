using System.Text;
using HaAgent.Guard.Processes;
using HaAgent.Guard.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.Guard.Tests.Processes;

/// <summary>
/// Tests how a PostgreSQL process is matched to a data directory, despite symbolic links, renames and mount namespaces.
/// </summary>
public sealed class DirectoryMatchTests : IDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(20);

    private readonly FakePostgresProcesses _ours = new();
    private readonly FakePostgresProcesses _other = new();

    public void Dispose()
    {
        _ours.Dispose();
        _other.Dispose();
    }

    [Fact]
    public void FindsServer_WhenPathIsSymbolicLink()
    {
        var link = Directory.CreateSymbolicLink(_ours.DataDirectory + "-link", _ours.DataDirectory).FullName;

        Assert.True(
            DirectoryMatch.IsServerIn(_ours.Start().Id, [Encoding.UTF8.GetBytes(link)], knownIdentity: default)
        );
    }

    [Fact]
    public void FindsServer_WhenDirectoryWasReplaced()
    {
        var pid = _ours.Start().Id;
        Directory.Delete(_ours.DataDirectory);
        Directory.CreateDirectory(_ours.DataDirectory);

        Assert.True(IsOurs(pid));
    }

    [Fact]
    public void FindsKnownServer_WhenDirectoryWasRenamed()
    {
        var pid = _ours.Start().Id;
        var knownIdentity = DirectoryMatch.GetWorkingDirectoryIdentity(pid);
        Directory.Move(_ours.DataDirectory, _ours.DataDirectory + ".old");

        Assert.True(IsOurs(pid, knownIdentity));
        Assert.False(IsOurs(pid));
    }

    [Fact]
    public async Task IgnoresServer_WhenSamePathIsAnotherDirectoryInItsNamespace()
    {
        var pid = await StartInNamespaceAsync(source: _other.DataDirectory, target: _ours.DataDirectory);

        Assert.False(IsOurs(pid));
        Assert.False(DirectoryMatch.SeesSameDirectory(pid, _ours.DataDirectory));
        Assert.False(DirectoryMatch.SeesSameDirectory(pid, Path.Join(_ours.DataDirectory, "not-created")));
    }

    [Fact]
    public async Task FindsServer_WhenItUsesBindMountAtAnotherPath()
    {
        var pid = await StartInNamespaceAsync(source: _ours.DataDirectory, target: _other.DataDirectory);

        Assert.True(IsOurs(pid));
        Assert.True(DirectoryMatch.SeesSameDirectory(pid, _ours.DataDirectory));
        Assert.True(DirectoryMatch.SeesSameDirectory(pid, Path.Join(_ours.DataDirectory, "not-created")));
    }

    [Fact]
    public async Task FindsServerInAnotherNamespace_WhenDirectoryWasReplaced()
    {
        var pid = await StartInNamespaceAsync(_other.DataDirectory, _other.DataDirectory, _ours.DataDirectory);
        Directory.Delete(_ours.DataDirectory);
        Directory.CreateDirectory(_ours.DataDirectory);

        Assert.True(IsOurs(pid));
    }

    private bool IsOurs(int pid, (long, long) knownIdentity = default) =>
        DirectoryMatch.IsServerIn(pid, [Encoding.UTF8.GetBytes(_ours.DataDirectory)], knownIdentity);

    /// <summary>
    /// Starts a server in a new mount namespace in which <paramref name="source"/> is bind-mounted on
    /// <paramref name="target"/>, and returns its PID. The working directory defaults to <paramref name="target"/>.
    /// </summary>
    private async Task<int> StartInNamespaceAsync(string source, string target, string? workingDirectory = null)
    {
        var probe = await CommandRunner.RunAsync("unshare", ["-m", "true"], WaitTimeout);
        Assert.SkipUnless(probe.ExitCode == 0, "This user cannot create a mount namespace.");
        const string Script = """mount --bind "$0" "$1" && cd "$2" && exec "$3" -c 'read _'""";
        string[] arguments = ["-m", "sh", "-c", Script, source, target, workingDirectory ?? target, _ours.Binary];
        var pid = _ours.Run("unshare", "/", arguments).Id;
        await Eventually.HoldsAsync(
            "the server runs",
            WaitTimeout,
            () => ReadExecutable()?.EndsWith(_ours.Binary, StringComparison.Ordinal) == true,
            TestContext.Current.CancellationToken
        );
        Assert.SkipUnless(
            ReadExecutable() == _ours.Binary,
            "In a chroot, /proc shows the paths of another mount namespace as they are outside of the chroot."
        );
        return pid;

        string? ReadExecutable() => new FileInfo($"/proc/{pid}/exe").LinkTarget;
    }
}
