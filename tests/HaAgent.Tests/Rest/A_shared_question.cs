using HaAgent.Rest;

namespace HaAgent.Tests.Rest;

public class A_shared_question
{
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(20);

    [Fact]
    public async Task Is_given_up_when_it_hangs_and_does_not_hold_up_the_next()
    {
        var answers = new Queue<Task<string?>>([
            new TaskCompletionSource<string?>().Task,
            Task.FromResult<string?>("a result"),
        ]);
        var question = new SharedQuestion<string>(
            answers.Dequeue,
            () => TimeSpan.FromMilliseconds(50),
            TimeProvider.System,
            TestContext.Current.CancellationToken
        );
        Assert.Null(await question.AskAsync(Soon));
        Assert.Equal("a result", await question.AskAsync(Soon));
    }
}
