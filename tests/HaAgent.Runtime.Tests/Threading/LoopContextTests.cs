using HaAgent.Runtime.Threading;

namespace HaAgent.Runtime.Tests.Threading;

public class LoopContextTests
{
    [Fact]
    public void DropsCallbacks_AfterDispose()
    {
        var eventLoop = new LoopContext();
        eventLoop.Dispose();
        eventLoop.Post(_ => throw new InvalidOperationException("the callback ran after Dispose"), null);
        Assert.False(eventLoop.RunOne());
    }
}
