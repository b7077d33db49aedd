using System.Text.Json;
using HaAgent.Features.Health.Scheduling;
using HaAgent.Hosting.Rest.AccessControl;
using HaAgent.Hosting.Rest.Endpoints;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Hosting.Rest.Status;
using HaAgent.Model.Diagnosis;
using HaAgent.Runtime.Status;

namespace HaAgent.Features.Health;

/// <summary>Collects what <c>haagentctl doctor</c> needs from this member. Each method ends within seconds.</summary>
internal interface IDoctorSource
{
    Task<DiagnosisReply> DiagnoseAsync(NodeStatus status);

    Task<SupportFile[]> ReadSupportFilesAsync();

    Task<SwitchoverBlockers> FindBlockersAsync(NodeStatus status);
}

/// <summary>Handles <c>POST /diagnose</c>, <c>POST /support-files</c> and <c>POST /blockers</c>.</summary>
/// <remarks>
/// All use POST, so that the access rules of actions apply. However many clients there are, each endpoint does its
/// work at most once a second, and serves a limited number of clients from the result.
/// </remarks>
internal sealed class DoctorEndpoints : IRestEndpoints
{
    public const int MaxClients = 8;

    private static readonly TimeSpan MinInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);

    private readonly StatusCache _status;
    private readonly TimeProvider _clock;
    private readonly CoalescedQuery<DiagnosisReply> _diagnosis;
    private readonly CoalescedQuery<byte[]> _files;
    private readonly CoalescedQuery<SwitchoverBlockers> _blockers;
    private int _clientCount;

    public DoctorEndpoints(IDoctorSource source, StatusCache status, TimeProvider clock)
    {
        _status = status;
        _clock = clock;
        _diagnosis = CreateQuery(async () => status.Latest is { } latest ? await source.DiagnoseAsync(latest) : null);
        _blockers = CreateQuery(async () =>
            status.Latest is { } latest ? await source.FindBlockersAsync(latest) : null
        );
        _files = CreateQuery<byte[]>(async () =>
            JsonSerializer.SerializeToUtf8Bytes(
                await source.ReadSupportFilesAsync(),
                DoctorJson.Default.SupportFileArray
            )
        );
    }

    public void Map(IEndpointRouteBuilder routes)
    {
        routes
            .MapPost("/" + DiagnosisReply.Path, DiagnoseAsync)
            .WithMetadata(AccessLevel.Monitoring)
            .DescribeJson("The findings of all checks, run now");
        var reads = routes.MapGroup("").WithMetadata(AccessLevel.AnyHost);
        reads.MapPost("/" + SupportFile.Path, GetSupportFilesAsync).DescribeJson("The redacted settings and logs");
        reads.MapPost("/" + SwitchoverBlockers.Path, GetBlockersAsync).DescribeJson("What would delay a switchover");
    }

    private ValueTask<bool> MayReadFilesAsync(HttpRequest request) =>
        AccessRules.For(request).MayReadFilesAsync(request, _status.Latest?.LastCluster);

    private async Task<HttpReply> DiagnoseAsync(HttpRequest request)
    {
        var receivedAt = _clock.GetUtcNow();
        var mayReadDetails = await MayReadFilesAsync(request);
        return await RespondAsync(request, _diagnosis, shared =>
        {
            var findings = mayReadDetails
                ? shared.Findings
                : shared.Findings.Where(CheckRunner.IsPublic).Select(finding => finding with { Detail = null });
            var reply = shared with { ReceivedAt = receivedAt, SentAt = _clock.GetUtcNow(), Findings = [.. findings] };
            return JsonSerializer.SerializeToUtf8Bytes(reply, DoctorJson.Default.DiagnosisReply);
        });
    }

    private async Task<HttpReply> GetSupportFilesAsync(HttpRequest request) =>
        await MayReadFilesAsync(request)
            ? await RespondAsync(request, _files, body => body)
            : HttpReply.Text(403, "An unprotected API sends its logs only to loopback and to the hosts of the members");

    /// <remarks>The text of a query is as confidential as the log.</remarks>
    private async Task<HttpReply> GetBlockersAsync(HttpRequest request)
    {
        var mayReadQueries = await MayReadFilesAsync(request);
        return await RespondAsync(request, _blockers, blockers =>
            JsonSerializer.SerializeToUtf8Bytes(
                mayReadQueries ? blockers : blockers.Redact(),
                DoctorJson.Default.SwitchoverBlockers
            )
        );
    }

    private async ValueTask<HttpReply> RespondAsync<T>(
        HttpRequest request,
        CoalescedQuery<T> query,
        Func<T, byte[]> render
    )
        where T : class
    {
        try
        {
            if (Interlocked.Increment(ref _clientCount) > MaxClients)
            {
                return HttpReply.Text(503, "Too many diagnostic requests are in progress");
            }

            return await query.GetAsync(Timeout).AsTask().WaitAsync(request.GetStoppingToken()) is { } result
                ? HttpReply.Json(200, render(result))
                : HttpReply.Text(503, "The agent is starting, stopping or overloaded");
        }
        finally
        {
            Interlocked.Decrement(ref _clientCount);
        }
    }

    private CoalescedQuery<T> CreateQuery<T>(Func<Task<T?>> collect)
        where T : class
    {
        var pause = Task.CompletedTask;
        return new CoalescedQuery<T>(CollectAfterPauseAsync, () => Timeout, _clock, CancellationToken.None);

        async Task<T?> CollectAfterPauseAsync()
        {
            await pause;
            try
            {
                return await collect();
            }
            finally
            {
                pause = Task.Delay(MinInterval, _clock);
            }
        }
    }
}
