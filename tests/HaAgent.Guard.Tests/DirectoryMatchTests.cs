using System.Text;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.Guard.Tests;

public sealed class DirectoryMatchTests : IDisposable
{
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(20);

    private readonly FakeServer _ours = new();
    private readonly FakeServer _other = new();

    public void Dispose()
    {
        _ours.Dispose();
        _other.Dispose();
    }

    [Fact]
    public void FindsServer_WhenPathIsSymbolicLink()
    {
        var link = Directory.CreateSymbolicLink(_ours.DataDirectory + "-link", _ours.DataDirectory).FullName;

        Assert.True(DirectoryMatch.IsServerIn(_ours.Start().Id, [Encoding.UTF8.GetBytes(link)], known: default));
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
        var known = DirectoryMatch.WorkingDirectory(pid);
        Directory.Move(_ours.DataDirectory, _ours.DataDirectory + ".old");

        Assert.True(IsOurs(pid, known));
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

    private bool IsOurs(int pid, (long, long) known = default) =>
        DirectoryMatch.IsServerIn(pid, [Encoding.UTF8.GetBytes(_ours.DataDirectory)], known);

    /// <summary>Starts a server in a new mount namespace with a bind mount, by default inside that mount.</summary>
    private async Task<int> StartInNamespaceAsync(string source, string target, string? workIn = null)
    {
        var probe = await Command.RunAsync("unshare", ["-m", "true"], Soon);
        Assert.SkipUnless(probe.ExitCode == 0, "This user cannot create a mount namespace.");
        const string Script = """mount --bind "$0" "$1" && cd "$2" && exec "$3" -c 'read _'""";
        string[] arguments = ["-m", "sh", "-c", Script, source, target, workIn ?? target, _ours.Binary];
        var pid = _ours.Run("unshare", "/", arguments).Id;
        await Eventually.HoldsAsync(
            "the server runs",
            Soon,
            () => new FileInfo($"/proc/{pid}/exe").LinkTarget == _ours.Binary,
            TestContext.Current.CancellationToken
        );
        return pid;
    }
}
