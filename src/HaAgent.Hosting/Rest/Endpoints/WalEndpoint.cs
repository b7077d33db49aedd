using HaAgent.Hosting.Rest.AccessControl;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Hosting.Rest.Parsing;
using HaAgent.Hosting.Rest.WalTransfer;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;

namespace HaAgent.Hosting.Rest.Endpoints;

/// <summary>
/// Handles <c>POST /wal</c>, with which a leader whose primary has crashed sends this standby the WAL that it lacks.
/// </summary>
internal sealed class WalEndpoint(IDcs dcs, IServerWal postgres) : IRestEndpoints
{
    public void Map(IEndpointRouteBuilder routes) =>
        routes
            .MapPost("/wal", HandleAsync)
            .WithMetadata(AccessLevel.AnyHost)
            .Describe("Receive encrypted WAL from the leader", 200, 409);

    private async Task<HttpReply> HandleAsync(HttpRequest request)
    {
        if (request.ContentLength is null)
        {
            return HttpReply.Text(400, "The request needs a Content-Length header");
        }

        // Accept WAL only from the current leader. WAL of an earlier leader could make this standby diverge.
        var leaderKey = (dcs.Latest as DcsReading.Available)?.Cluster.LeaderMember?.WalKey;
        if (
            leaderKey is null
            || WalCipher.ForThisProcess.Decrypt(RequestBody.GetBytes(request), leaderKey) is not { } chunk
        )
        {
            return HttpReply.Text(403, "Access is denied: the WAL does not come from the leader");
        }

        var result = await postgres.AppendWalAsync(chunk, request.GetStoppingToken());
        return result.Succeeded
            ? HttpReply.Text(200, $"received WAL up to {chunk.End}")
            : HttpReply.Text(409, result.Detail);
    }
}
