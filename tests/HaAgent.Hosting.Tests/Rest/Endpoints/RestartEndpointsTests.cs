using System.Text.Json;
using HaAgent.Core.State.Requests;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Hosting.Rest.Parsing;
using HaAgent.Model.Values;
using HaAgent.Shared.Agents;
using HaAgent.Testing;

namespace HaAgent.Hosting.Tests.Rest.Endpoints;

public class RestartEndpointsTests
{
    private static readonly DateTimeOffset Now = new(2026, 1, 31, 12, 0, 0, TimeSpan.Zero);

    [Theory]
    [InlineData(
        true,
        "{\"role\":\"x\",\"schedule\":\"2099-01-01T00:00Z\"}",
        500,
        "Can't schedule restart in the paused state"
    )]
    [InlineData(
        false,
        "{\"schedule\":\"2099-01-01T00:00\"}",
        400,
        "Timezone information is mandatory for the scheduled restart"
    )]
    [InlineData(false, "{\"schedule\":\"2019-01-01T00:00Z\"}", 422, "Cannot schedule restart in the past")]
    [InlineData(
        false,
        "{\"schedule\":\"soon\"}",
        422,
        "Unable to parse scheduled timestamp. It should be in an unambiguous format, e.g. ISO 8601"
    )]
    [InlineData(
        false,
        "{\"schedule\":null}",
        422,
        "Unable to parse scheduled timestamp. It should be in an unambiguous format, e.g. ISO 8601"
    )]
    [InlineData(
        false,
        "{\"role\":\"leader\"}",
        400,
        "PostgreSQL role should be either primary, standby_leader, or replica"
    )]
    [InlineData(
        false,
        "{\"role\":[\"replica\"]}",
        400,
        "PostgreSQL role should be either primary, standby_leader, or replica"
    )]
    [InlineData(false, "{\"postgres_version\":\"sixteen\"}", 400, "Invalid PostgreSQL version: sixteen")]
    [InlineData(
        false,
        "{\"postgres_version\":\"16\"}",
        400,
        "Invalid PostgreSQL version format: X.Y or X.Y.Z is accepted: 16"
    )]
    [InlineData(
        false,
        "{\"postgres_version\":\"16.1.2\"}",
        400,
        "Invalid PostgreSQL version format: X.Y or X.Y.Z is accepted: 16.1.2"
    )]
    [InlineData(
        false,
        "{\"postgres_version\":\"9.6\"}",
        400,
        "Invalid PostgreSQL version format: X.Y or X.Y.Z is accepted: 9.6"
    )]
    [InlineData(false, "{\"timeout\":0}", 400, "Timeout should be a positive number of seconds")]
    [InlineData(false, "{\"timeout\":\"1 week\"}", 400, "Timeout should be a positive number of seconds")]
    [InlineData(false, "{\"timeout\":99999999999}", 400, "Timeout should be at most 604800 seconds (7 days)")]
    [InlineData(false, "{\"force\":true}", 400, "Unknown filter for the scheduled restart: force")]
    // The first error wins.
    [InlineData(false, "{\"timeout\":-1,\"role\":\"x\"}", 400, "Timeout should be a positive number of seconds")]
    public void RejectsInvalidBody(bool paused, string body, int code, string text)
    {
        var refusal = Assert.Throws<RequestRefusedException>(() =>
            RestartRequestParser.Parse(JsonDocument.Parse(body).RootElement, paused, Now)
        );
        Assert.Equal((code, text), (refusal.Code, refusal.Message));
    }

    [Theory]
    [InlineData("{}", null, 0, false, null)]
    [InlineData("{\"role\":\"replica\"}", PostgresRole.Replica, 0, false, null)]
    // Any value of restart_pending, even false, enables that filter.
    [InlineData("{\"role\":\"standby_leader\",\"restart_pending\":false}", PostgresRole.StandbyLeader, 0, true, null)]
    [InlineData("{\"postgres_version\":\"16.4\"}", null, 160004, false, null)]
    [InlineData("{\"postgres_version\":\"9.6.24\",\"timeout\":\"1min\"}", null, 90624, false, 60)]
    public void ParsesFiltersAndTimeout(string body, PostgresRole? role, int olderThan, bool pending, int? timeout) =>
        Assert.Equal(
            new OperatorRequest.Restart(
                new(role, olderThan, pending),
                timeout is { } seconds ? TimeSpan.FromSeconds(seconds) : null
            ),
            RestartRequestParser.Parse(JsonDocument.Parse(body).RootElement, isPaused: true, Now)
        );

    [Fact]
    public void KeepsFieldOrder_WhenRestartIsScheduled()
    {
        const string Body =
            "{\"timeout\":\"90s\",\"schedule\":\"2099-01-01 00:00+00\",\"restart_pending\":\"x\",\"role\":\"replica\"}";
        var plan = Assert
            .IsType<OperatorRequest.ScheduleRestart>(
                RestartRequestParser.Parse(JsonDocument.Parse(Body).RootElement, isPaused: false, Now)
            )
            .Plan;
        Assert.Equal(
            (new DateTimeOffset(2099, 1, 1, 0, 0, 0, TimeSpan.Zero), TimeSpan.FromSeconds(90)),
            (plan.At, plan.Timeout)
        );
        Assert.Equal(
            "{\"timeout\":90,\"schedule\":\"2099-01-01T00:00:00+00:00\",\"restart_pending\":\"x\",\"role\":\"replica\"}",
            plan.Json
        );
    }

    [Theory]
    [InlineData("POST", "/restart", null, typeof(OperatorRequest.Restart))]
    [InlineData("POST", "/restart", "", typeof(OperatorRequest.Restart))]
    [InlineData("POST", "/restart", "{}", typeof(OperatorRequest.Restart))]
    [InlineData("POST", "/restart", "{\"schedule\":\"2099-01-01T00:00Z\"}", typeof(OperatorRequest.ScheduleRestart))]
    [InlineData("DELETE", "/restart", null, typeof(OperatorRequest.CancelRestart))]
    [InlineData("POST", "/reinitialize", null, typeof(OperatorRequest.Reinitialize))]
    public async Task ReturnsResultFromLoop(string method, string path, string? body, Type request)
    {
        await using var api = await TestApiServer.StartAsync(
            NodeStatusBuilder.Primary(TestApiServer.Clock),
            clock: new LongTimeoutClock()
        );
        var responseTask = body is null ? api.SendAsync(method, path) : api.SendBodyAsync(method, path, body);
        var pendingRequest = await api.WaitForPendingRequestAsync();
        Assert.IsType(request, pendingRequest.Request);
        pendingRequest.Admit();
        pendingRequest.Finish(RequestOutcome.Done, "done");
        var response = await responseTask;
        Assert.Equal((200, "done"), (response.Code, response.Body));
    }

    [Theory]
    [InlineData("{\"force\":true}", true, false)]
    [InlineData("{\"force\":\"yes\",\"from_leader\":1}", true, true)]
    [InlineData("{\"force\":\"no\",\"from_leader\":\"on\",\"other\":3}", false, true)]
    public async Task ParsesReinitializeOptionsLeniently(string body, bool force, bool fromLeader)
    {
        await using var api = await TestApiServer.StartAsync(
            NodeStatusBuilder.Primary(TestApiServer.Clock),
            clock: new LongTimeoutClock()
        );
        var responseTask = api.SendBodyAsync("POST", "/reinitialize", body, "X-HaAgent-Reason: new%20disk%0a\r\n");
        var pendingRequest = await api.WaitForPendingRequestAsync();
        var origin = new RequestOrigin(Operator: null, "127.0.0.1", @"new disk\u000a");
        Assert.Equal(new OperatorRequest.Reinitialize(force, fromLeader) { Origin = origin }, pendingRequest.Request);
        pendingRequest.Reject(RequestOutcome.Unavailable, "I am the leader, can not reinitialize");
        var response = await responseTask;
        Assert.Equal((503, "I am the leader, can not reinitialize"), (response.Code, response.Body));
    }

    [Theory]
    [InlineData("/restart", "[1]")]
    [InlineData("/restart", "{")]
    [InlineData("/reinitialize", "nonsense")]
    public async Task Returns400_WhenBodyIsNotAnObject(string path, string body)
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        Assert.Equal(400, (await api.SendBodyAsync("POST", path, body)).Code);
        Assert.Empty(api.RequestQueue.GetPending());
    }
}
