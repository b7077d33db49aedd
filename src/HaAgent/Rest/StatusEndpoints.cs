using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Rest.Http;

namespace HaAgent.Rest;

/// <summary>A member name together with the name of its cluster.</summary>
internal sealed record ScopedMemberName(string Scope, NodeName Name);

/// <summary>Handles the read-only requests: health checks, node status, metrics and the contents of the DCS.</summary>
/// <remarks>
/// Health checks and metrics use only the published status and the clock. Only <c>GET /patroni</c> waits for
/// PostgreSQL, and only the endpoints that show DCS contents wait for the DCS. Those waits have a timeout, and
/// concurrent requests share one query.
/// </remarks>
internal sealed class StatusEndpoints(
    ScopedMemberName member,
    StatusAnswers answers,
    IDcs dcs,
    FreshStatus fresh,
    SharedQuestion<ClusterState> store,
    Func<ProcessFigures> process
)
{
    /// <summary>How long a request waits for the DCS if a recent cluster state is available as a fallback.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private readonly byte[] _unborn = StatusDocument.RenderUnborn(member.Scope, member.Name.Value);
    private volatile MetricsDocument? _metrics;
    private volatile RenderedCluster? _cluster;

    /// <summary>Returns 200 or 503 for a health check on any path.</summary>
    public int Check(RequestTarget target) =>
        answers.Facts() is { } facts ? HealthRules.Check(facts, answers.Now, target) : 503;

    /// <summary>Returns the result of a health check with the status document as the body.</summary>
    public HttpReply CheckWithDocument(RequestTarget target) =>
        HttpReply.Json(Check(target), answers.Document() ?? _unborn);

    /// <summary>
    /// An agent whose HA loop has not started yet counts as alive, because it may be waiting for the DCS.
    /// </summary>
    public HttpReply Liveness() =>
        HttpReply.Status(answers.Facts() is not { } facts || HealthRules.IsAlive(facts, answers.Now) ? 200 : 503);

    public HttpReply Readiness(RequestTarget target) =>
        HttpReply.Status(answers.Facts() is { } facts && HealthRules.IsReady(facts, answers.Now, target) ? 200 : 503);

    /// <summary><c>GET /patroni</c>.</summary>
    public async ValueTask<HttpReply> AnswerAsync() => HttpReply.Json(200, await fresh.DocumentAsync() ?? _unborn);

    public HttpReply Metrics()
    {
        var (facts, figures) = (answers.Facts(), process());
        var document = _metrics;
        if (document is null || !document.Tells(facts, figures))
        {
            _metrics = document = new MetricsDocument(facts, member.Scope, member.Name.Value, figures);
        }

        return new HttpReply(200, ReplyShape.Full, "text/plain", document.At(answers.Now));
    }

    /// <summary>Reads the DCS, and falls back to the recent cluster state if the read is slow.</summary>
    public async ValueTask<HttpReply> ClusterAsync()
    {
        var patience = LastKnown() is null || RetryTimeout < Patience ? RetryTimeout : Patience;
        if ((await store.AskAsync(patience) ?? LastKnown()) is not { } cluster)
        {
            return StoreIsSilent();
        }

        var document = _cluster;
        if (!ReferenceEquals(document?.Cluster, cluster))
        {
            _cluster = document = new RenderedCluster(
                cluster,
                ClusterDocument.Render(cluster, member.Scope, answers.Status?.Settings)
            );
        }

        return HttpReply.Json(200, document!.Json); // Either cached or rendered above.
    }

    public async ValueTask<HttpReply> HistoryAsync() =>
        await ViewAsync() is { } cluster
            ? HttpReply.Json(200, ClusterDocument.RenderHistory(cluster))
            : StoreIsSilent();

    public async ValueTask<HttpReply> ConfigAsync(ConfigAccess access)
    {
        if (await ViewAsync() is not { } cluster)
        {
            return StoreIsSilent();
        }

        return cluster.Config is { } config ? ConfigEndpoints.Show(config, access) : HttpReply.ErrorPage(502);
    }

    /// <summary>Returns the failsafe members as last read, however long the DCS has been unreachable.</summary>
    public HttpReply Failsafe() =>
        (LastKnown() ?? answers.Status?.LastCluster)?.Failsafe is { } members
            ? HttpReply.Json(200, ClusterDocument.RenderFailsafe(members))
            : HttpReply.ErrorPage(502);

    /// <summary>Returns the current cluster state, or one that is at most <c>ttl</c> old; otherwise null.</summary>
    public ClusterState? LastKnown() =>
        (dcs.Latest as DcsReading.Answered)?.Cluster ?? answers.Status?.ClusterAt(answers.Now);

    public TimeSpan RetryTimeout => answers.RetryTimeout;

    public HttpReply StoreIsSilent() =>
        HttpReply.Text(
            503,
            FormattableString.Invariant($"The DCS did not respond within {RetryTimeout.TotalSeconds:0.#} seconds")
        );

    private async ValueTask<ClusterState?> ViewAsync() => LastKnown() ?? await store.AskAsync(RetryTimeout);

    private sealed record RenderedCluster(ClusterState Cluster, byte[] Json);
}
