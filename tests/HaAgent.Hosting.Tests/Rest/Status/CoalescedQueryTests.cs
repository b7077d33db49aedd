using HaAgent.Hosting.Rest.Status;

namespace HaAgent.Hosting.Tests.Rest.Status;

public class CoalescedQueryTests
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(20);

    [Fact]
    public async Task RunsNextQuery_WhenPreviousOneHangs()
    {
        var results = new Queue<Task<string?>>([
            new TaskCompletionSource<string?>().Task,
            Task.FromResult<string?>("a result"),
        ]);
        var query = new CoalescedQuery<string>(
            results.Dequeue,
            () => TimeSpan.FromMilliseconds(50),
            TimeProvider.System,
            TestContext.Current.CancellationToken
        );
        Assert.Null(await query.GetAsync(WaitTimeout));
        Assert.Equal("a result", await query.GetAsync(WaitTimeout));
    }
}
