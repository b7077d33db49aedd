using System.Buffers.Binary;
using System.Net;
using System.Net.Http.Headers;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using HaAgent.Dcs.Etcd.Protocol;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Tests.Support;
using Microsoft.Extensions.Time.Testing;

namespace HaAgent.Dcs.Tests.Grpc;

/// <summary>Verifies the behavior of Grpc.Net.Client that the etcd client relies on.</summary>
public sealed class GrpcNetChannelTests
{
    private static readonly GrpcCallOptions Call = new(TimeSpan.FromSeconds(2.5), "a token");

    [Fact]
    public async Task SendsTimeoutAndToken()
    {
        var server = new FakeGrpcServer(_ => CreateResponse(StatusCode.OK, new RangeResponse { Count = 7 }));
        Assert.Equal(7, (await server.CallAsync(Call)).Message?.Count);
        var headers = Assert.Single(server.Requests).Headers;
        Assert.Equal(["2500m"], headers.GetValues("grpc-timeout"));
        Assert.Equal(["a token"], headers.GetValues("token"));
        Assert.DoesNotContain(headers, header => header.Key == GrpcHandler.TimeoutHeaderName);
    }

    [Theory]
    [InlineData(StatusCode.NotFound)]
    [InlineData(StatusCode.Unavailable)]
    [InlineData(StatusCode.DeadlineExceeded)]
    public async Task ReturnsServerStatus_WithoutRetrying(StatusCode code)
    {
        var server = new FakeGrpcServer(_ => CreateResponse(code, message: null));
        Assert.Equal(new GrpcStatus(code, "the message", GrpcOrigin.Server), (await server.CallAsync(Call)).Status);
        Assert.Single(server.Requests);
    }

    [Theory]
    [InlineData(HttpStatusCode.Unauthorized)]
    [InlineData(HttpStatusCode.NotFound)]
    [InlineData(HttpStatusCode.ServiceUnavailable)]
    [InlineData(HttpStatusCode.OK)]
    public async Task ReportsTransportError_WhenProxyReturnsHtml(HttpStatusCode code)
    {
        var server = new FakeGrpcServer(_ =>
            new(code) { Version = HttpVersion.Version20, Content = new StringContent("<html>") }
        );
        var status = (await server.CallAsync(Call)).Status;
        Assert.Equal((StatusCode.Unavailable, GrpcOrigin.Transport), (status.Code, status.Origin));
        Assert.Contains($"HTTP status {(int)code}", status.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ReportsTransportError_WhenStatusIsMissing()
    {
        var server = new FakeGrpcServer(_ => CreateResponse(status: null, new RangeResponse()));
        Assert.Equal(GrpcOrigin.Transport, (await server.CallAsync(Call)).Status.Origin);
    }

    [Fact]
    public async Task TimesOutOnInjectedClock()
    {
        var clock = new FakeTimeProvider();
        var server = new FakeGrpcServer(respond: null, clock);
        var pendingCall = server.CallAsync(new GrpcCallOptions(TimeSpan.FromHours(1), Token: null));
        clock.Advance(TimeSpan.FromHours(1));
        var reply = await pendingCall.WaitAsync(EtcdTestAgent.WaitTimeout, EtcdTestAgent.Cancellation);
        Assert.Equal(GrpcOrigin.Deadline, reply.Status.Origin);
        Assert.True(server.WasRequestCanceled);
    }

    [Fact]
    public async Task EndsCalls_WhenDisposed()
    {
        var server = new FakeGrpcServer(respond: null);
        var pendingCall = server.CallAsync(new GrpcCallOptions(TimeSpan.FromHours(1), Token: null));
        server.Channel.Dispose();
        Assert.Equal(
            GrpcOrigin.Transport,
            (await pendingCall.WaitAsync(EtcdTestAgent.WaitTimeout, EtcdTestAgent.Cancellation)).Status.Origin
        );
        Assert.Equal(GrpcOrigin.Transport, (await server.CallAsync(Call)).Status.Origin);
        Assert.True(server.WasRequestCanceled);
    }

    private static HttpResponseMessage CreateResponse(StatusCode? status, RangeResponse? message)
    {
        byte[] frame = [];
        if (message is not null)
        {
            frame = [0, 0, 0, 0, 0, .. message.ToByteArray()];
            BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), frame.Length - 5);
        }

        var response = new HttpResponseMessage
        {
            Version = HttpVersion.Version20,
            Content = new ByteArrayContent(frame),
        };
        response.Content.Headers.ContentType = new MediaTypeHeaderValue("application/grpc");
        if (status is { } code)
        {
            response.TrailingHeaders.Add("grpc-status", $"{(int)code}");
            response.TrailingHeaders.Add("grpc-message", "the%20message");
        }

        return response;
    }

    /// <summary>Replaces the HTTP connection to etcd.</summary>
    /// <param name="respond">Creates the response. If null, the server never responds.</param>
    private sealed class FakeGrpcServer(
        Func<HttpRequestMessage, HttpResponseMessage>? respond,
        TimeProvider? clock = null
    ) : HttpMessageHandler
    {
        private GrpcNetChannel? _channel;
        private CancellationToken _pendingRequestToken;

        public GrpcNetChannel Channel =>
            _channel ??= new(new("http://etcd:2379"), this, clock ?? new FakeTimeProvider());

        public List<HttpRequestMessage> Requests { get; } = [];

        public bool WasRequestCanceled => _pendingRequestToken.IsCancellationRequested;

        public Task<GrpcReply<RangeResponse>> CallAsync(GrpcCallOptions call) =>
            Channel.UnaryAsync(EtcdMethods.Range, new(), call, EtcdTestAgent.Cancellation);

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            Requests.Add(request);
            if (respond is null)
            {
                _pendingRequestToken = cancellationToken;
                await Task.Delay(Timeout.Infinite, cancellationToken);
            }

            return respond!(request);
        }
    }
}
