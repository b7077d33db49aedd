using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Doctor;
using HaAgent.Model.Formats;
using HaAgent.Rest.AccessControl;
using HaAgent.Rest.Http;
using HaAgent.Rest.Status;
using HaAgent.Rest.Tls;
using HaAgent.Runtime.Status;

namespace HaAgent.Rest.Endpoints;

/// <summary>Collects what <c>haagentctl doctor</c> needs from this member. Each method ends within seconds.</summary>
internal interface IDoctorSource
{
    Task<NodeDiagnosis> DiagnoseAsync(NodeStatus status);

    Task<SupportFile[]> ReadSupportFilesAsync();

    Task<SwitchoverBlockers> FindBlockersAsync(NodeStatus status);
}

/// <summary>Handles <c>POST /diagnose</c>, <c>POST /support-files</c> and <c>POST /blockers</c>.</summary>
/// <remarks>
/// All use POST, so that the access rules of actions apply. However many clients there are, each endpoint does its
/// work at most once a second, and serves a limited number of clients from the result.
/// </remarks>
internal sealed class DoctorEndpoints
{
    public const int MaxClients = 8;

    private static readonly TimeSpan MinInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);

    private readonly StatusResponseCache _status;
    private readonly TlsAcceptor _tls;
    private readonly TimeProvider _clock;
    private readonly CoalescedQuery<NodeDiagnosis> _diagnosis;
    private readonly CoalescedQuery<byte[]> _files;
    private readonly CoalescedQuery<SwitchoverBlockers> _blockers;
    private int _clientCount;

    public DoctorEndpoints(
        IDoctorSource? source,
        StatusResponseCache status,
        TlsAcceptor tls,
        TimeProvider clock,
        CancellationToken stoppingToken
    )
    {
        (_status, _tls, _clock) = (status, tls, clock);
        _diagnosis = CreateQuery(
            async () => source is not null && status.Status is { } latest ? await source.DiagnoseAsync(latest) : null,
            stoppingToken
        );
        _blockers = CreateQuery(
            async () =>
                source is not null && status.Status is { } latest ? await source.FindBlockersAsync(latest) : null,
            stoppingToken
        );
        _files = CreateQuery(
            async () =>
                source is null
                    ? null
                    : JsonSerializer.SerializeToUtf8Bytes(
                        await source.ReadSupportFilesAsync(),
                        DoctorJson.Default.SupportFileArray
                    ),
            stoppingToken
        );
    }

    public async ValueTask<HttpReply> DiagnoseAsync(RestRequest request, AccessRules access)
    {
        var receivedAt = _clock.GetUtcNow();
        var mayReadErrors = await access.MayReadFilesAsync(request, _status.Status?.LastCluster);
        return await RespondAsync(_diagnosis, node =>
        {
            var reply = JsonSerializer.SerializeToNode(
                new DiagnosisReply(receivedAt, _clock.GetUtcNow(), access.IsProtected, _tls.Current?.NotAfter, node),
                DoctorJson.Default.DiagnosisReply
            );
            if (!mayReadErrors)
            {
                ClassifyErrors(reply);
            }

            return Encoding.UTF8.GetBytes(reply!.ToJsonString()); // Only null is serialized as null.
        });
    }

    public async ValueTask<HttpReply> GetSupportFilesAsync(RestRequest request, AccessRules access) =>
        await access.MayReadFilesAsync(request, _status.Status?.LastCluster)
            ? await RespondAsync(_files, body => body)
            : HttpReply.Text(403, "An unprotected API sends its logs only to loopback and to the hosts of the members");

    /// <remarks>The text of a query is as confidential as the log.</remarks>
    public async ValueTask<HttpReply> GetBlockersAsync(RestRequest request, AccessRules access)
    {
        var mayReadQueries = await access.MayReadFilesAsync(request, _status.Status?.LastCluster);
        return await RespondAsync(_blockers, blockers =>
            JsonSerializer.SerializeToUtf8Bytes(
                mayReadQueries ? blockers : blockers with { Queries = [] },
                DoctorJson.Default.SwitchoverBlockers
            )
        );
    }

    /// <summary>Replaces the value of each property named <c>error</c>, which may quote a server.</summary>
    private static void ClassifyErrors(JsonNode? node)
    {
        if (node is JsonObject && node["error"] is { } error)
        {
            node["error"] = FailureCause.Classify((string?)error);
        }

        foreach (var child in (node as JsonObject)?.Select(pair => pair.Value) ?? node as JsonArray ?? [])
        {
            ClassifyErrors(child);
        }
    }

    private async ValueTask<HttpReply> RespondAsync<T>(CoalescedQuery<T> query, Func<T, byte[]> render)
        where T : class
    {
        try
        {
            if (Interlocked.Increment(ref _clientCount) > MaxClients)
            {
                return HttpReply.Text(503, "Too many diagnostic requests are in progress");
            }

            return await query.GetAsync(Timeout) is { } result
                ? HttpReply.Json(200, render(result)) with
                {
                    AdditionalHeaderLines = HttpReply.NoSniff,
                }
                : HttpReply.Text(503, "The agent is starting, stopping or overloaded");
        }
        finally
        {
            Interlocked.Decrement(ref _clientCount);
        }
    }

    private CoalescedQuery<T> CreateQuery<T>(Func<Task<T?>> collect, CancellationToken stoppingToken)
        where T : class
    {
        var pause = Task.CompletedTask;
        return new CoalescedQuery<T>(CollectAfterPauseAsync, () => Timeout, _clock, stoppingToken);

        async Task<T?> CollectAfterPauseAsync()
        {
            await pause;
            try
            {
                return await collect();
            }
            finally
            {
                pause = Task.Delay(MinInterval, _clock, stoppingToken);
            }
        }
    }
}
