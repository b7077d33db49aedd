using HaAgent.Core.Cluster;
using HaAgent.Core.Effects;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Pump;
using HaAgent.Core.Tests.Loop;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Core.Tests.Requests;

public class RequestEffectsTests
{
    [Fact]
    public async Task AnswersStatusUnknown_WhenWriteOutlastsRequest()
    {
        using var time = new VirtualTime();
        var write = new TaskCompletionSource<WriteOutcome>();
        var injector = new FaultInjector();
        injector.Replace(nameof(IDcs.WriteAsync), () => write.Task);
        var dcs = injector.Wrap<IDcs>(new VirtualStore(VirtualNode.Self, time));
        var (wake, mailbox) = (new WakeUp(), new Mailbox(time));
        var background = new Background(wake, new(time, NullLogger.Instance));
        var node = new LiveNode(new(VirtualNode.Self, "demo", "", "", null), wake);
        var effects = new RequestEffects(
            dcs,
            settings: null!,
            mailbox,
            failsafe: null!,
            jobs: null!,
            new LoopServices(node, background, time, NullLogger.Instance)
        );
        var ticket = mailbox.Post(new OperatorRequest.Switchover(new("a"), new("b")))!;
        NodeView view = Given.Primary().Requested("a", "b");
        var later = view with { At = view.At + TimeSpan.FromMinutes(6) };

        time.Run(TimeSpan.Zero, () => effects.Admit(view, ticket.Id));
        time.Run(TimeSpan.Zero, () => effects.Follow(later));
        time.Run(TimeSpan.Zero, () => write.SetResult(WriteOutcome.Written));
        time.Run(TimeSpan.Zero, () => effects.Follow(later));

        background.ThrowIfFaulted();
        Assert.Equal(0, background.Faults.Count);
        Assert.True(ticket.Finished.IsCompleted);
        Assert.Equal(503, Assert.IsType<TicketState.Finished>(await ticket.Finished).Code);
    }
}
