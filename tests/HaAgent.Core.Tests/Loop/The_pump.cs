using HaAgent.Core.Pump;

namespace HaAgent.Core.Tests.Loop;

public class The_pump
{
    [Fact]
    public void Drops_what_is_posted_after_its_end()
    {
        var pump = new LoopContext();
        pump.Dispose();
        pump.Post(_ => throw new InvalidOperationException("the callback ran after Dispose"), null);
        Assert.False(pump.RunOne());
    }
}
