using System.Collections.Concurrent;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Requests;
using HaAgent.Model.Values;
using HaAgent.Runtime.Ports;
using HaAgent.Runtime.Requests;
using HaAgent.Shared.Agents;
using HaAgent.Testing;

namespace HaAgent.Hosting.Tests.Rest.Endpoints;

/// <summary>Tests both sides of <c>POST /failsafe</c>: the leader's request and the member's response.</summary>
public class FailsafeEndpointTests
{
    private const string FailsafeBody =
        """{"name":"n2","conn_url":"postgres://n2:5432/postgres","api_url":"http://n2:8008/patroni","slots":{"n2":67108960,"n3":7}}""";
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(20);

    [Fact]
    public async Task ForwardsRequestToLoop_AndRespondsLikePatroni()
    {
        OperatorRequest? received = null;
        await using var api = await StartMemberAsync(pending =>
        {
            received = pending.Request;
            pending.Finish(RequestOutcome.Done, "Accepted");
        });
        var response = await api.SendBodyAsync("POST", "/failsafe", FailsafeBody);
        var promise = Assert.IsType<OperatorRequest.Failsafe>(received);
        Assert.Equal((new("n2"), TimeSpan.FromSeconds(30)), (promise.Leader, promise.Duration));
        Assert.Equal([new("n2", new(67108960)), new("n3", new(7))], promise.Slots.OrderBy(slot => slot.Key));
        Assert.Equal((200, "Accepted"), (response.Code, response.Body));
        Assert.Equal(("67108960", "30"), (response.Header("lsn"), response.Header("ttl")));
    }

    [Fact]
    public async Task ReportsPromiseDurationAndLsnToLeader()
    {
        await using var api = await StartMemberAsync(pending => pending.Finish(RequestOutcome.Done, "Accepted"));
        var response = await RequestAcknowledgementAsync($"http://127.0.0.1:{api.Port}/patroni", RequestTimeout);
        Assert.Equal((TimeSpan.FromSeconds(30), new Lsn(67108960)), (response.PromisedFor, response.Position));
    }

    /// <summary>Neither member responds until both have received the request.</summary>
    [Fact]
    public async Task RequestsAllMembersInParallel()
    {
        var received = new ConcurrentQueue<PendingRequest>();
        void AcceptWhenBothArrived(PendingRequest pending)
        {
            received.Enqueue(pending);
            if (received.Count == 2)
            {
                Array.ForEach([.. received], each => each.Finish(RequestOutcome.Done, "Accepted"));
            }
        }

        await using var one = await StartMemberAsync(AcceptWhenBothArrived);
        await using var other = await StartMemberAsync(AcceptWhenBothArrived);
        using var peers = PeerClientFactory.Create();
        var readings = await peers.RequestFailsafeAsync(
            [
                new(new("n1"), $"http://127.0.0.1:{one.Port}/patroni"),
                new(new("n3"), $"http://127.0.0.1:{other.Port}/patroni"),
            ],
            FailsafeBody,
            RequestTimeout,
            TestContext.Current.CancellationToken
        );
        Assert.Equal(2, readings.Count(response => response.PromisedFor is not null));
    }

    [Fact]
    public async Task ReportsReason_WhenMemberRefuses()
    {
        await using var api = await StartMemberAsync(pending =>
            pending.Reject(RequestOutcome.NotAllowed, "Running as a leader")
        );
        Assert.Equal(
            new FailsafeResponse(new("n1"), null, "500 Running as a leader"),
            await RequestAcknowledgementAsync($"http://127.0.0.1:{api.Port}/patroni", RequestTimeout)
        );
    }

    [Fact]
    public async Task Refuses_WhenFailsafeModeIsOff()
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Replica(TestApiServer.Clock));
        Assert.Null(
            (await RequestAcknowledgementAsync($"http://127.0.0.1:{api.Port}/patroni", RequestTimeout)).PromisedFor
        );
        Assert.Empty(api.RequestQueue.GetPending());
    }

    [Fact]
    public async Task ReportsNoPromise_WhenMemberIsUnreachable()
    {
        await using var api = await StartMemberAsync();
        Assert.Equal(
            "no response in time",
            (
                await RequestAcknowledgementAsync($"http://127.0.0.1:{api.Port}/patroni", TimeSpan.FromSeconds(0.2))
            ).Detail
        );
        Assert.Null((await RequestAcknowledgementAsync("http://127.0.0.1:1/patroni", RequestTimeout)).PromisedFor);
        Assert.Null((await RequestAcknowledgementAsync("nonsense", RequestTimeout)).PromisedFor);
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("""{"name":""}""")]
    [InlineData("""{"name":7}""")]
    [InlineData("[]")]
    public async Task Returns400_WhenLeaderNameIsMissing(string body)
    {
        await using var api = await StartMemberAsync();
        Assert.Equal(400, (await api.SendBodyAsync("POST", "/failsafe", body)).Code);
    }

    /// <param name="handleRequest">
    /// Stands in for the HA loop and handles each request at once; null leaves requests in the queue.
    /// </param>
    private static async Task<TestApiServer> StartMemberAsync(Action<PendingRequest>? handleRequest = null)
    {
        var api = await TestApiServer.StartAsync(
            NodeStatusBuilder.Replica(TestApiServer.Clock).WithSettings(settings => settings with { Failsafe = true }),
            clock: new LongTimeoutClock()
        );
        api.RequestQueue.Enqueued += () => handleRequest?.Invoke(api.RequestQueue.GetPending()[0]);
        return api;
    }

    private static async Task<FailsafeResponse> RequestAcknowledgementAsync(string url, TimeSpan timeout)
    {
        using var peers = PeerClientFactory.Create();
        return Assert.Single(
            await peers.RequestFailsafeAsync(
                [new PeerAddress(new("n1"), url)],
                FailsafeBody,
                timeout,
                TestContext.Current.CancellationToken
            )
        );
    }
}
