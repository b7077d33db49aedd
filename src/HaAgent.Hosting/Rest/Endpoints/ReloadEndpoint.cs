using HaAgent.Hosting.Rest.Http;
using HaAgent.Runtime.Requests;

namespace HaAgent.Hosting.Rest.Endpoints;

/// <summary>Handles <c>POST /reload</c>, which responds at once unless the query has <c>wait</c>.</summary>
internal sealed class ReloadEndpoint(OperatorRequestDispatcher loop, ReloadResults results, TimeProvider clock)
    : IRestEndpoints
{
    private static readonly TimeSpan ResultTimeout = TimeSpan.FromSeconds(5);

    public void Map(IEndpointRouteBuilder routes) =>
        routes
            .MapPost("/reload", HandleAsync)
            .WithMetadata(new EndpointInput(Query: ["wait"]))
            .Describe("Read the local configuration again. With `wait`, report a rejected file", 202, 422, 504);

    private async Task<HttpReply> HandleAsync(HttpRequest request)
    {
        var next = results.Next;
        var scheduled = loop.Reload(request);
        if (scheduled.Code != 202 || !request.Query.ContainsKey("wait"))
        {
            return scheduled;
        }

        try
        {
            // Do not use the stopping token: a reload that changes restapi.listen cancels it.
            var result = await next.WaitAsync(ResultTimeout, clock, CancellationToken.None);
            if (result.Message is null)
            {
                return scheduled;
            }

            return result.HasFailed
                ? HttpReply.Text(422, result.Message)
                : HttpReply.Text(202, $"{scheduled.Message}\n{result.Message}");
        }
        catch (TimeoutException)
        {
            return HttpReply.Text(504, "The reload is scheduled, but its result is not known yet");
        }
    }
}
