using HaAgent.Platform.Network;
using HaAgent.Shared.Servers;
using HaAgent.Testing;

namespace HaAgent.Platform.Tests.Network;

public class CredentialFilesTests
{
    private readonly CredentialFiles _files = new();
    private readonly ListLogger _log = new();
    private volatile string _content = "old";
    private int _reloads;

    [Fact]
    public async Task LogsFailedReload_AndRepeatsIt()
    {
        Load("server.crt", () => _content);
        using var watch = _files.Watch(TimeProvider.System, _log, () =>
        {
            if (Interlocked.Increment(ref _reloads) == 1)
            {
                throw new InvalidOperationException("a bug");
            }
        });

        _content = "new";

        await WaitUntilAsync("the reload is repeated", () => Volatile.Read(ref _reloads) == 2);
        Assert.Contains("InvalidOperationException: a bug", _log.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task ReloadsOtherFiles_WhileReadingOneThrows()
    {
        Load("broken.crt", () => _content == "old" ? "old" : throw new InvalidOperationException("a bug"));
        Load("server.crt", () => _content);
        using var watch = _files.Watch(TimeProvider.System, _log, () => Interlocked.Increment(ref _reloads));

        _content = "new";

        await WaitUntilAsync("the other file is reloaded", () => Volatile.Read(ref _reloads) == 1);
        await WaitUntilAsync("the failure is logged", () => _log.Lines.Any());
        Assert.Contains("reading broken.crt", _log.ToString(), StringComparison.Ordinal);
    }

    private static Task WaitUntilAsync(string description, Func<bool> condition) =>
        Eventually.HoldsAsync(description, TimeSpan.FromSeconds(20), condition, TestContext.Current.CancellationToken);

    private void Load(string path, Func<string> read) =>
        _files.Load<string, string>(new("restapi.certfile", path), variant: null, read, (content, _) => content);
}
