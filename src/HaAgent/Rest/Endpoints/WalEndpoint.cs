using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Rest.Http;
using HaAgent.Rest.WalTransfer;

namespace HaAgent.Rest.Endpoints;

/// <summary>
/// Handles <c>POST /wal</c>, with which a leader whose primary has crashed sends this standby the WAL that it lacks.
/// </summary>
internal sealed class WalEndpoint(IDcs dcs, IServerWal postgres)
{
    public async ValueTask<HttpReply> HandleAsync(RestRequest request)
    {
        if (await request.ReadBodyAsync() is not { } message)
        {
            return HttpReply.ErrorPage(400);
        }

        // Accept WAL only from the current leader. WAL of an earlier leader could make this standby diverge.
        if (
            dcs.Latest is not DcsReading.Available { Cluster.LeaderMember.WalKey: { } leaderKey }
            || WalCipher.ForThisProcess.Decrypt(message, leaderKey) is not { } chunk
        )
        {
            return HttpReply.Text(403, "Access is denied: the WAL does not come from the leader");
        }

        var result = await postgres.AppendWalAsync(chunk, request.StoppingToken);
        return result.Succeeded
            ? HttpReply.Text(200, $"received WAL up to {chunk.End}")
            : HttpReply.Text(409, result.Detail);
    }
}
