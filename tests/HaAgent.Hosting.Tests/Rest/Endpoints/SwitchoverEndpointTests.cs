using System.Text.Json;
using HaAgent.Core.State.Requests;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Hosting.Rest.Parsing;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Runtime.Requests;
using HaAgent.Shared.Agents;
using HaAgent.Testing;

namespace HaAgent.Hosting.Tests.Rest.Endpoints;

public class SwitchoverEndpointTests
{
    private static readonly DateTimeOffset Now = new(2026, 1, 31, 12, 0, 0, TimeSpan.Zero);

    [Theory]
    [InlineData("failover", false, "{\"x\":1}", 400, "Failover could be performed only to a specific candidate")]
    [InlineData(
        "switchover",
        false,
        "{\"candidate\":\"b\"}",
        400,
        "Switchover could be performed only from a specific leader"
    )]
    [InlineData(
        "failover",
        false,
        "{\"candidate\":\"b\",\"scheduled_at\":\"2099-01-01T00:00+00\"}",
        400,
        "Failover can't be scheduled"
    )]
    [InlineData(
        "switchover",
        true,
        "{\"leader\":\"a\",\"scheduled_at\":\"2099-01-01T00:00+00\"}",
        400,
        "Can't schedule switchover in the paused state"
    )]
    [InlineData(
        "switchover",
        false,
        "{\"leader\":\"a\",\"scheduled_at\":\"2099-01-01T00:00\"}",
        400,
        "Timezone information is mandatory for the scheduled switchover"
    )]
    [InlineData(
        "switchover",
        false,
        "{\"leader\":\"a\",\"scheduled_at\":\"2019-09-24T12:00+00\"}",
        422,
        "Cannot schedule switchover in the past"
    )]
    [InlineData(
        "switchover",
        false,
        "{\"leader\":\"a\",\"scheduled_at\":\"soon\"}",
        422,
        "Unable to parse scheduled timestamp. It should be in an unambiguous format, e.g. ISO 8601"
    )]
    [InlineData(
        "switchover",
        true,
        "{\"leader\":\"a\"}",
        400,
        "Switchover is possible only to a specific candidate in a paused state"
    )]
    [InlineData(
        "switchover",
        false,
        "{\"leader\":\"a\",\"candidate\":\"a\"}",
        400,
        "Switchover target and source are the same"
    )]
    [InlineData(
        "switchover",
        false,
        "{\"leader\":\"a\",\"member\":\"a\",\"scheduled_at\":\"2099-01-01T00:00Z\"}",
        400,
        "Switchover target and source are the same"
    )]
    [InlineData(
        "switchover",
        false,
        "{\"leader\":null,\"candidate\":\"b\"}",
        400,
        "Switchover could be performed only from a specific leader"
    )]
    [InlineData(
        "switchover",
        false,
        "{\"leader\":\"a\",\"allow_slot_loss\":\"no\"}",
        400,
        "allow_slot_loss must be true or false, not \"no\""
    )]
    [InlineData(
        "failover",
        false,
        "{\"candidate\":\"b\",\"allow_data_loss\":\"no\"}",
        400,
        "allow_data_loss must be true or false, not \"no\""
    )]
    [InlineData(
        "switchover",
        false,
        "{\"leader\":\"a\",\"dry_run\":true}",
        400,
        "dry_run is not supported here. Use haagentctl with --dry-run"
    )]
    public void RejectsInvalidBody(string action, bool paused, string body, int code, string text)
    {
        var refusal = Assert.Throws<RequestRefusedException>(() =>
            SwitchoverRequestParser.Parse(action == "failover", JsonDocument.Parse(body).RootElement, paused, Now)
        );
        Assert.Equal((code, text), (refusal.Code, refusal.Message));
    }

    [Theory]
    [InlineData("2099-01-01T00:00+00", true)]
    [InlineData("2099-01-01 10:00:00.5+02:00", true)]
    [InlineData("2099-01-01T10:00:00Z", true)]
    [InlineData("2099-01-01T10:00:00.123456789+0530", true)]
    [InlineData("Thu, 01 Jan 2099 10:00:00 +0000", true)]
    [InlineData("01 Jan 2099 10:00:00 GMT", true)]
    [InlineData("2099-13-01T10:00:00Z", false)]
    [InlineData("tomorrow", false)]
    public void ParsesCommonTimestampFormats(string text, bool isValid)
    {
        Assert.Equal(
            isValid ? TimestampParseResult.Valid : TimestampParseResult.Unparsable,
            TimestampParser.Parse(text, out var at)
        );
        Assert.True(!isValid || at.Year == 2099);
    }

    [Fact]
    public void ParsesLeaderCandidateAndSchedule()
    {
        Assert.Equal(new OperatorRequest.Switchover(new("a"), new("b")), Parse("""{"leader":"a","member":"b"}"""));
        Assert.Equal(
            new OperatorRequest.Failover(new("b")),
            Parse("""{"candidate":"b"}""", isFailover: true, isPaused: true)
        );
        Assert.Equal(
            new OperatorRequest.Switchover(
                new("a"),
                NodeName.None,
                new DateTimeOffset(2099, 1, 1, 0, 0, 0, TimeSpan.Zero)
            ),
            Parse("""{"leader":"a","scheduled_at":"2099-01-01T00:00Z"}""")
        );
        var failoverWithLeader = Parse("""{"leader":"a","candidate":"b"}""", isFailover: true);
        Assert.Equal(new OperatorRequest.Switchover(new("a"), new("b")), failoverWithLeader);

        static OperatorRequest Parse(string body, bool isFailover = false, bool isPaused = false) =>
            SwitchoverRequestParser.Parse(isFailover, JsonDocument.Parse(body).RootElement, isPaused, Now);
    }

    [Fact]
    public async Task ReturnsResultFromLoop()
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        var sending = api.SendBodyAsync("POST", "/switchover", "{\"leader\":\"n1\",\"candidate\":\"n2\"}");
        var pending = await api.WaitForPendingRequestAsync();
        pending.Admit();
        pending.Finish(RequestOutcome.Done, "Successfully switched over to \"n2\"");
        var response = await sending;
        Assert.Equal((200, "Successfully switched over to \"n2\""), (response.Code, response.Body));
    }

    [Fact]
    public async Task ReturnsRefusalFromLoop()
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        var sending = api.SendBodyAsync("POST", "/failover", "{\"candidate\":\"n9\"}");
        (await api.WaitForPendingRequestAsync()).Reject(RequestOutcome.PreconditionFailed, "candidate does not exists");
        var response = await sending;
        Assert.Equal((412, "candidate does not exists"), (response.Code, response.Body));
    }

    [Fact]
    public async Task Returns503_WhenLoopIsBusyOrQueueIsFull()
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        var sending = Enumerable
            .Range(0, RequestQueue.Capacity + 4)
            .Select(i => api.SendBodyAsync("POST", "/switchover", $"{{\"leader\":\"n1\",\"candidate\":\"c{i}\"}}"))
            .ToList();
        var first = await api.WaitForPendingRequestAsync();
        var responses = await Task.WhenAll(sending);
        Assert.All(responses, response => Assert.Equal(503, response.Code));
        Assert.False(first.Admit()); // The request was withdrawn, so a retry cannot run it twice.
        Assert.Empty(api.RequestQueue.GetPending());
        Assert.Equal(
            4,
            responses.Count(response => response.Body.StartsWith("Too many requests", StringComparison.Ordinal))
        );
        Assert.Equal(
            RequestQueue.Capacity,
            responses.Count(response => response.Body.StartsWith("The HA loop is busy", StringComparison.Ordinal))
        );
        Assert.Equal(200, (await api.SendAsync("GET", "/primary")).Code);
    }

    [Fact]
    public async Task ReportsUnknownStatus_OnTimeout()
    {
        await using var api = await TestApiServer.StartAsync(
            NodeStatusBuilder
                .Primary(TestApiServer.Clock)
                .WithSettings(settings => settings with { LoopWait = TimeSpan.FromSeconds(1) }),
            clock: new InstantTimeoutClock(TimeSpan.FromSeconds(20))
        );
        var sending = api.SendBodyAsync("POST", "/switchover", "{\"leader\":\"n1\"}");
        (await api.WaitForPendingRequestAsync()).Admit();
        Assert.Equal(
            "Switchover status unknown after 20 seconds; operation may still be in progress",
            (await sending).Body
        );
    }

    [Fact]
    public async Task Continues_WhenClientDisconnects()
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        using (var socket = await api.ConnectAsync())
        {
            await socket.SendAsync(
                "POST /switchover HTTP/1.0\r\nContent-Length: 15\r\n\r\n{\"leader\":\"n1\"}"u8.ToArray()
            );
            await api.WaitForPendingRequestAsync();
        }

        var pending = await api.WaitForPendingRequestAsync();
        pending.Admit();
        Assert.True(pending.IsAdmitted);
        pending.Finish(RequestOutcome.Done, "done");
        await Eventually.HoldsAsync(
            "the connection to be released",
            TimeSpan.FromSeconds(20),
            () => api.Api.ConnectionCount == 0,
            TestContext.Current.CancellationToken
        );
    }

    [Fact]
    public async Task CancelsScheduledSwitchover()
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        api.Dcs.Cluster = api.Dcs.Cluster with
        {
            Failover = new(NodeStatusBuilder.Self, NodeStatusBuilder.Other, Now, new(12)),
        };
        var response = await api.SendAsync("DELETE", "/switchover");
        Assert.Equal((200, "scheduled switchover deleted"), (response.Code, response.Body));
        Assert.Equal((DcsRecord.Failover, "{}", new(12)), Assert.Single(api.Dcs.Writes));
        api.Dcs.Cluster = api.Dcs.Cluster with
        {
            Failover = new(NodeStatusBuilder.Self, NodeStatusBuilder.Other, Now, new(13)),
        };
        api.Dcs.HasWriteConflict = true;
        Assert.Equal(409, (await api.SendAsync("DELETE", "/switchover")).Code);
    }

    [Fact]
    public async Task QueuesReloadForLoop()
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        await api.SendAsync("POST", "/reload");
        Assert.IsType<OperatorRequest.Reload>((await api.WaitForPendingRequestAsync()).Request);
    }
}
