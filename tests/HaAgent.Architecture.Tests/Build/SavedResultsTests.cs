using HaAgent.Build.Testing;

namespace HaAgent.Architecture.Tests.Build;

public sealed class SavedResultsTests : IDisposable
{
    private static readonly TestOutcome Passed = new("T", TestVerdict.Passed, TimeSpan.FromSeconds(1));
    private static readonly TestOutcome Failed = TestOutcome.Failure("T", "two writers");

    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory();

    public void Dispose() => _root.Delete(recursive: true);

    [Fact]
    public async Task KeepsAPassedResult_WhenResumed()
    {
        await RunAsync(resumes: false, Passed);

        Assert.Equal(Passed with { IsFromEarlierRun = true }, await RunAsync(resumes: true, Failed));
    }

    [Fact]
    public async Task RunsAgain_WhenTheLatestRunHasFailed()
    {
        await RunAsync(resumes: false, Passed);

        Assert.Equal(Failed, await RunAsync(resumes: false, Failed));
        Assert.Equal(Passed, await RunAsync(resumes: true, Passed));
    }

    [Fact]
    public async Task RunsAgain_WhenOtherTestsWereSelected()
    {
        await RunAsync(resumes: false, Passed, selection: "-trait Tier=Quick");

        Assert.Equal(Failed, await RunAsync(resumes: true, Failed));
    }

    [Fact]
    public async Task RunsAgain_WhenATestWasSkipped()
    {
        await RunAsync(resumes: false, TestOutcome.Skip("T", "Patroni is unavailable"));

        Assert.Equal(Failed, await RunAsync(resumes: true, Failed));
    }

    private async Task<TestOutcome> RunAsync(bool resumes, TestOutcome outcome, string selection = "")
    {
        var saved = new SavedResults(_root.FullName, resumes);
        return Assert.Single(
            await saved.RunUnlessPassedAsync("suite", selection, _ => Task.FromResult(new[] { outcome }))
        );
    }
}
