using System.Collections.Concurrent;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Tests.Given;

namespace HaAgent.Tests.Rest;

/// <summary>Tests both sides of <c>POST /failsafe</c>: the leader's request and the member's response.</summary>
public class Consent
{
    private const string Question =
        """{"name":"n2","conn_url":"postgres://n2:5432/postgres","api_url":"http://n2:8008/patroni","slots":{"n2":67108960,"n3":7}}""";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    [Fact]
    public async Task Is_asked_of_the_loop_and_told_in_the_words_of_the_peer()
    {
        OperatorRequest? asked = null;
        await using var api = await MemberAsync(ticket =>
        {
            asked = ticket.Request;
            ticket.Finish(200, "Accepted");
        });
        var answer = await api.SendBodyAsync("POST", "/failsafe", Question);
        var promise = Assert.IsType<OperatorRequest.Promise>(asked);
        Assert.Equal((new("n2"), TimeSpan.FromSeconds(30)), (promise.To, promise.For));
        Assert.Equal([new("n2", new(67108960)), new("n3", new(7))], promise.Slots.OrderBy(slot => slot.Key));
        Assert.Equal((200, "Accepted"), (answer.Code, answer.Body));
        Assert.Equal(("67108960", "30"), (answer.Header("lsn"), answer.Header("ttl")));
    }

    [Fact]
    public async Task Is_heard_by_the_leader_with_its_length_and_the_members_position()
    {
        await using var api = await MemberAsync(ticket => ticket.Finish(200, "Accepted"));
        var answer = await AskAsync($"http://127.0.0.1:{api.Port}/patroni", Patience);
        Assert.Equal((TimeSpan.FromSeconds(30), new Lsn(67108960)), (answer.PromisedFor, answer.Position));
    }

    /// <summary>Neither member responds until both have received the request.</summary>
    [Fact]
    public async Task Is_asked_of_all_members_at_once()
    {
        var asked = new ConcurrentQueue<Ticket>();
        void AcceptWhenBothAreAsked(Ticket ticket)
        {
            asked.Enqueue(ticket);
            if (asked.Count == 2)
            {
                Array.ForEach([.. asked], each => each.Finish(200, "Accepted"));
            }
        }

        await using var one = await MemberAsync(AcceptWhenBothAreAsked);
        await using var other = await MemberAsync(AcceptWhenBothAreAsked);
        using var peers = Peers.Patient();
        var answers = await peers.AskConsentAsync(
            [
                new(new("n1"), $"http://127.0.0.1:{one.Port}/patroni"),
                new(new("n3"), $"http://127.0.0.1:{other.Port}/patroni"),
            ],
            Question,
            Patience,
            TestContext.Current.CancellationToken
        );
        Assert.Equal(2, answers.Count(answer => answer.PromisedFor is not null));
    }

    [Fact]
    public async Task Is_refused_with_the_reason_for_the_log()
    {
        await using var api = await MemberAsync(ticket => ticket.Refuse(500, "Running as a leader"));
        Assert.Equal(
            new ConsentReading(new("n1"), null, "500 Running as a leader"),
            await AskAsync($"http://127.0.0.1:{api.Port}/patroni", Patience)
        );
    }

    [Fact]
    public async Task Is_refused_where_the_mode_is_off()
    {
        await using var api = await RunningApi.StartAsync(Nodes.Replica(RunningApi.Clock));
        Assert.Null((await AskAsync($"http://127.0.0.1:{api.Port}/patroni", Patience)).PromisedFor);
        Assert.Empty(api.Mailbox.Open());
    }

    [Fact]
    public async Task Of_who_does_not_answer_in_time_is_none()
    {
        await using var api = await MemberAsync();
        Assert.Equal(
            "no answer in time",
            (await AskAsync($"http://127.0.0.1:{api.Port}/patroni", TimeSpan.FromSeconds(0.2))).Detail
        );
        Assert.Null((await AskAsync("http://127.0.0.1:1/patroni", Patience)).PromisedFor);
        Assert.Null((await AskAsync("nonsense", Patience)).PromisedFor);
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("""{"name":""}""")]
    [InlineData("""{"name":7}""")]
    [InlineData("[]")]
    public async Task Needs_a_question_that_says_who_asks(string question)
    {
        await using var api = await MemberAsync();
        Assert.Equal(400, (await api.SendBodyAsync("POST", "/failsafe", question)).Code);
    }

    /// <param name="loop">
    /// Stands in for the HA loop and handles each request at once; null leaves requests in the queue.
    /// </param>
    private static async Task<RunningApi> MemberAsync(Action<Ticket>? loop = null)
    {
        var api = await RunningApi.StartAsync(
            Nodes.Replica(RunningApi.Clock).WithSettings(s => s with { Failsafe = true }),
            clock: new PatientClock()
        );
        api.Mailbox.Posted += () => loop?.Invoke(api.Mailbox.Open()[0]);
        return api;
    }

    private static async Task<ConsentReading> AskAsync(string url, TimeSpan timeout)
    {
        using var peers = Peers.Patient();
        return Assert.Single(
            await peers.AskConsentAsync(
                [new PeerAddress(new("n1"), url)],
                Question,
                timeout,
                TestContext.Current.CancellationToken
            )
        );
    }
}
