using System.Net;

namespace HaAgent.Dcs.Grpc;

/// <summary>Below Grpc.Net.Client: tells the server how much time a call has, and lets no answer pass that is not gRPC.</summary>
internal sealed class GrpcHandler(HttpMessageHandler inner) : DelegatingHandler(inner)
{
    /// <summary>A call's time, which is sent as <c>grpc-timeout</c>.</summary>
    /// <remarks>The library sends that header only together with a deadline of its own, and counts that one by the wall clock.</remarks>
    public const string TimeoutKey = "haagent-timeout";

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request,
        CancellationToken cancellationToken
    )
    {
        if (request.Headers.TryGetValues(TimeoutKey, out var timeout))
        {
            // The server stops when we stop waiting. So it is less likely that a call has an effect after that.
            request.Headers.TryAddWithoutValidation("grpc-timeout", timeout);
            request.Headers.Remove(TimeoutKey);
        }

        var response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
        var type = response.Content.Headers.ContentType?.MediaType ?? "missing";
        if (
            response.Headers.Contains("grpc-status")
            || (
                response.StatusCode == HttpStatusCode.OK
                && type.StartsWith("application/grpc", StringComparison.Ordinal)
            )
        )
        {
            return response;
        }

        // The library would turn it into a status that looks like one of etcd.
        response.Dispose();
        throw new HttpRequestException(
            $"not a gRPC server: HTTP status {(int)response.StatusCode}, content type {type}"
        );
    }
}
