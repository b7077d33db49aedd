using HaAgent.Configuration.Options;
using HaAgent.Logging;
using HaAgent.Tests.Given;
using Microsoft.Extensions.Logging;

namespace HaAgent.Tests.Logging;

public class A_log_in_trouble
{
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(20);
    private static readonly LogOptions Options = new() { Format = "%(message)s" };

    [Theory]
    [InlineData(null)]
    [InlineData("elsewhere")]
    public void Is_complete_only_when_the_line_is_written_that_a_reload_found_in_hand(string? directory)
    {
        var (first, second) = (new SinkWithAGate(), new SinkWithAGate());
        var sinks = new Queue<SinkWithAGate>([first, second]);
        using var log = new AgentLog(Options, TimeProvider.System, (_, format) => sinks.Dequeue().As(format));
        var logger = log.CreateLogger("HaAgent.Core");
        first.Close();
        logger.LogInformation("a");
        first.WaitUntilStuck();
        log.Apply(Options with { Directory = directory });
        logger.LogInformation("b");
        Assert.False(log.Close(TimeSpan.FromMilliseconds(50)));
        if (directory is null)
        {
            Assert.Empty(second.Lines); // Both pipelines use the same file, so the second must wait.
        }

        first.Open();
        Assert.True(log.Close(Soon));
        Assert.Equal(["a"], first.Lines);
        Assert.Equal(["b"], second.Lines);
    }

    [Fact]
    public void Has_the_record_that_was_being_made_when_a_reload_ended_the_log_before()
    {
        var (first, second) = (new SinkWithAGate(), new SinkWithAGate());
        var sinks = new Queue<SinkWithAGate>([first, second]);
        using var log = new AgentLog(Options, TimeProvider.System, (_, format) => sinks.Dequeue().As(format));
        log.CreateLogger("HaAgent.Core")
            .Log(LogLevel.Information, default, "a", exception: null, (sentence, _) =>
            {
                if (sinks.Count > 0)
                {
                    log.Apply(Options);
                    first.WaitUntilEnded();
                }

                return sentence;
            });
        Assert.True(log.Close(Soon));
        Assert.Equal(["a"], second.Lines);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("elsewhere")]
    public void Goes_on_where_it_was_when_a_reload_cannot_open_another(string? directory)
    {
        var sink = new SinkWithAGate();
        var sinks = new Queue<SinkWithAGate>([sink]);
        using var log = new AgentLog(Options, TimeProvider.System, (_, format) => sinks.Dequeue().As(format));
        Assert.Throws<InvalidOperationException>(() => log.Apply(Options with { Directory = directory }));
        log.CreateLogger("HaAgent.Core").LogInformation("a");
        Assert.True(log.Close(Soon));
        Assert.Equal(["a"], sink.Lines);
    }

    [Fact]
    public void Has_the_sentence_of_a_record_whose_exception_cannot_be_made_a_text()
    {
        var sink = new SinkWithAGate();
        using var log = sink.Log(Options);
        log.CreateLogger("HaAgent.Core").LogError(new Unspeakable(), "it failed");
        log.CreateLogger("HaAgent.Core").LogInformation("it goes on");
        Assert.True(log.Close(Soon));
        Assert.Equal(
            ["it failed (the rest of this record cannot be written: NotSupportedException)", "it goes on"],
            sink.Lines
        );
    }

    [Fact]
    public void Says_what_it_lacks_again_when_that_was_not_written_either()
    {
        var refusals = new Queue<string>(["a", "b", "QueueHandler has lost 2 log records"]);
        var sink = new SinkWithAGate
        {
            Refuses = line => refusals.TryPeek(out var next) && next == line && refusals.TryDequeue(out _),
        };
        using var log = sink.Log(Options);
        foreach (var line in (string[])["a", "b", "c", "d"])
        {
            log.CreateLogger("HaAgent.Core").LogInformation("{Line}", line);
        }

        Assert.True(log.Close(Soon));
        Assert.Equal(["c", "d", "QueueHandler has lost 2 log records"], sink.Lines);
    }

    private sealed class Unspeakable : Exception
    {
        public override string ToString() => throw new NotSupportedException();
    }
}
