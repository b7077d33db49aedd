using System.Buffers.Binary;
using System.Net;
using System.Net.Http.Headers;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using HaAgent.Dcs.Etcd;
using HaAgent.Dcs.Grpc;

namespace HaAgent.Dcs.Tests;

/// <summary>Verifies the behavior of Grpc.Net.Client that the etcd client relies on.</summary>
public sealed class A_call_of_etcd
{
    private static readonly GrpcCall Call = new(TimeSpan.FromSeconds(2.5), "a token");

    [Fact]
    public async Task Says_how_much_time_it_has_and_who_makes_it()
    {
        var server = new Server(_ => Answer(StatusCode.OK, new RangeResponse { Count = 7 }));
        Assert.Equal(7, (await server.AskAsync(Call)).Message?.Count);
        var headers = Assert.Single(server.Asked).Headers;
        Assert.Equal(["2500m"], headers.GetValues("grpc-timeout"));
        Assert.Equal(["a token"], headers.GetValues("token"));
        Assert.DoesNotContain(headers, header => header.Key == GrpcHandler.TimeoutKey);
    }

    [Theory]
    [InlineData(StatusCode.NotFound)]
    [InlineData(StatusCode.Unavailable)]
    [InlineData(StatusCode.DeadlineExceeded)]
    public async Task Is_made_once_and_what_the_server_says_is_the_server_s_word(StatusCode code)
    {
        var server = new Server(_ => Answer(code, message: null));
        Assert.Equal(new GrpcStatus(code, "the message", GrpcOrigin.Server), (await server.AskAsync(Call)).Status);
        Assert.Single(server.Asked);
    }

    [Theory]
    [InlineData(HttpStatusCode.Unauthorized)]
    [InlineData(HttpStatusCode.NotFound)]
    [InlineData(HttpStatusCode.ServiceUnavailable)]
    [InlineData(HttpStatusCode.OK)]
    public async Task Takes_a_proxy_s_page_for_no_word_of_the_server(HttpStatusCode code)
    {
        var server = new Server(_ =>
            new(code) { Version = HttpVersion.Version20, Content = new StringContent("<html>") }
        );
        var status = (await server.AskAsync(Call)).Status;
        Assert.Equal((StatusCode.Unavailable, GrpcOrigin.Transport), (status.Code, status.Origin));
        Assert.Contains($"HTTP status {(int)code}", status.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Is_not_answered_by_a_message_whose_status_is_missing()
    {
        var server = new Server(_ => Answer(status: null, new RangeResponse()));
        Assert.Equal(GrpcOrigin.Transport, (await server.AskAsync(Call)).Status.Origin);
    }

    [Fact]
    public async Task Ends_when_its_time_has_passed_by_the_clock_that_it_was_given()
    {
        var server = new Server(answer: null, new FastClock());
        Assert.Equal(
            GrpcOrigin.Deadline,
            (await server.AskAsync(new GrpcCall(TimeSpan.FromHours(1), Token: null))).Status.Origin
        );
        Assert.True(server.WasGivenUp);
    }

    [Fact]
    public async Task Ends_with_its_channel()
    {
        var server = new Server(answer: null);
        var asking = server.AskAsync(new GrpcCall(TimeSpan.FromHours(1), Token: null));
        server.Channel.Dispose();
        Assert.Equal(GrpcOrigin.Transport, (await asking.WaitAsync(TestAgent.Soon, TestAgent.Stop)).Status.Origin);
        Assert.Equal(GrpcOrigin.Transport, (await server.AskAsync(Call)).Status.Origin);
        Assert.True(server.WasGivenUp);
    }

    private static HttpResponseMessage Answer(StatusCode? status, RangeResponse? message)
    {
        byte[] frame = [];
        if (message is not null)
        {
            frame = [0, 0, 0, 0, 0, .. message.ToByteArray()];
            BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), frame.Length - 5);
        }

        var answer = new HttpResponseMessage { Version = HttpVersion.Version20, Content = new ByteArrayContent(frame) };
        answer.Content.Headers.ContentType = new MediaTypeHeaderValue("application/grpc");
        if (status is { } code)
        {
            answer.TrailingHeaders.Add("grpc-status", $"{(int)code}");
            answer.TrailingHeaders.Add("grpc-message", "the%20message");
        }

        return answer;
    }

    /// <summary>Replaces the HTTP connection to etcd.</summary>
    /// <param name="answer">Creates the response. If null, the server never responds.</param>
    private sealed class Server(Func<HttpRequestMessage, HttpResponseMessage>? answer, TimeProvider? clock = null)
        : HttpMessageHandler
    {
        private GrpcNetChannel? _channel;
        private CancellationToken _unanswered;

        public GrpcNetChannel Channel => _channel ??= new(new("http://etcd:2379"), this, clock ?? TimeProvider.System);

        public List<HttpRequestMessage> Asked { get; } = [];

        public bool WasGivenUp => _unanswered.IsCancellationRequested;

        public Task<GrpcReply<RangeResponse>> AskAsync(GrpcCall call) =>
            Channel.UnaryAsync(EtcdMethods.Range, new(), call, TestAgent.Stop);

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            Asked.Add(request);
            if (answer is null)
            {
                _unanswered = cancellationToken;
                await Task.Delay(Timeout.Infinite, cancellationToken);
            }

            return answer!(request);
        }
    }

    /// <summary>Runs timers 10,000 times faster.</summary>
    private sealed class FastClock : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, dueTime / 10_000, period);
    }
}
