using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Tests.Postgres;

public class Synchronous_commits
{
    [Theory]
    [InlineData("ANY 1 (b,c)", 1)]
    [InlineData("ANY 2 (b,c)", 2)]
    [InlineData("FIRST 1 (b,c)", 1)]
    [InlineData("FIRST 2 (b,c)", 2)]
    [InlineData("2 (b,c)", 2)]
    [InlineData("ANY 2 (\"node-1\", \"b\", c)", 2)]
    [InlineData("c", 1)]
    [InlineData("*", 1)]
    public void Are_on_so_many_standbys_when_they_are_acknowledged(string names, int standbys)
    {
        var cluster = With(names);
        var acks = 0;
        cluster.History.Acked += ack =>
        {
            acks++;
            var have = (Flushed(cluster.B, ack) ? 1 : 0) + (Flushed(cluster.C, ack) ? 1 : 0);
            Assert.True(ack.Durable >= standbys && have >= standbys);
        };
        for (var i = 0; i < 50; i++)
        {
            Assert.NotNull(cluster.Write(cluster.A));
        }

        Assert.Equal(50, acks);
    }

    [Theory]
    [InlineData("ANY 1 (b,c)", true)]
    [InlineData("ANY 2 (b,c)", false)]
    [InlineData("FIRST 1 (b,c)", true)]
    [InlineData("FIRST 1 (B)", false)]
    public void Wait_for_those_who_must_have_them(string names, bool goesOn)
    {
        var cluster = With(names);
        cluster.B.KillEverything();
        cluster.Run(1);
        Assert.Equal(goesOn, cluster.Write(cluster.A, 20) is not null);
    }

    [Fact]
    public void Wait_for_the_first_that_streams_even_when_another_has_them()
    {
        var cluster = With("FIRST 1 (b,c)");
        cluster.B.Hang(HangKind.Everything);
        Ack? ack = null;
        cluster.A.TryWrite("client", answer => ack = answer);
        cluster.Run(30);
        Assert.Null(ack);
        cluster.Until(() => ack is not null, 60); // The walsender for b times out.
    }

    [Fact]
    public void Are_not_acknowledged_any_more_when_the_server_stops_while_they_wait()
    {
        var cluster = With("ANY 2 (b,c)");
        cluster.B.KillEverything();
        var acks = 0;
        cluster.A.TryWrite("client", _ => acks++);
        cluster.Run(1);
        cluster.A.Signal(Core.Server.StopMode.Fast, "test");
        cluster.Run(10);
        Assert.Equal(0, acks);
    }

    [Fact]
    public void Are_released_when_the_rule_is_lifted()
    {
        var cluster = With("ANY 1 (x)");
        Ack? ack = null;
        cluster.A.TryWrite("client", answer => ack = answer);
        cluster.Run(5);
        Assert.Null(ack);
        cluster.A.SetCommitNames("");
        cluster.Until(() => ack is not null, 40); // A checkpoint may have to complete first.
    }

    [Fact]
    public void Follow_the_names_that_an_agent_sets_also_after_a_restart_and_from_the_first_one_after_a_promotion()
    {
        var cluster = Cluster.Founded();
        cluster.C.KillEverything();
        Set(cluster.A, "ANY 2 (b,c)");
        Assert.Equal("ANY 2 (b,c)", cluster.Ask(cluster.A).SynchronousStandbyNames);
        cluster.Run(0.1);
        Assert.Null(cluster.Write(cluster.A));
        cluster.A.KillEverything();
        cluster.Run(1);
        cluster.Start(cluster.A, asPrimary: true);
        Assert.Null(cluster.Write(cluster.A, 20));

        cluster.A.KillEverything();
        Assert.Equal("", cluster.Ask(cluster.B).SynchronousStandbyNames);
        Set(cluster.B, "ANY 1 (a,c)");
        cluster.Run(0.1);
        cluster.Promote(cluster.B);
        Assert.Null(cluster.Write(cluster.B, 20));
        Set(cluster.B, "");
        cluster.Run(0.1);
        Assert.NotNull(cluster.Write(cluster.B));

        void Set(SimServer server, string names) =>
            Assert.Equal("", cluster.Await(cluster.Port(server).SetCommitNamesAsync(names, Cluster.Never)).Detail);
    }

    [Fact]
    public void End_by_the_old_names_or_the_new_ones_while_a_reload_spreads()
    {
        var cluster = With("ANY 1 (b,c)");
        cluster.A.SetCommitNames("ANY 2 (b,c)");
        cluster.Until(
            () => cluster.A.Run!.Senders.Streams.Select(stream => stream.Rule.Needed).Distinct().Count() == 2,
            0.05
        );
        cluster.Until(() => cluster.A.Run!.Senders.Streams.All(stream => stream.Rule.Needed == 2), 0.05);
    }

    private static bool Flushed(SimServer server, Ack ack) =>
        server.Directory.Branch!.Includes(ack.Branch, ack.Lsn, server.Directory.Flushed);

    private static Cluster With(string names)
    {
        var cluster = Cluster.Founded();
        cluster.A.SetCommitNames(names);
        cluster.Run(0.1); // Let every process reload the configuration.
        return cluster;
    }
}
