using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Rest.Http;

namespace HaAgent.Rest;

/// <summary>
/// Requests that change nothing: health checks, probes, the questions of elections, metrics, and what the store holds.
/// </summary>
/// <remarks>
/// Health checks, probes and metrics come from the published status and the clock alone; only the answer waits for
/// PostgreSQL and only what shows the store waits for the store, each with a deadline, and with one question for all who ask at the same time.
/// </remarks>
internal sealed class StatusEndpoints(
    NodeName name,
    string scope,
    StatusAnswers answers,
    IDcs dcs,
    FreshStatus fresh,
    SharedQuestion<ClusterState> store,
    Func<ProcessFigures> process
)
{
    /// <summary>How long a request waits for the store while an older answer can still be used.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private readonly byte[] _unborn = StatusDocument.RenderUnborn(scope, name.Value);
    private volatile MetricsDocument? _metrics;
    private volatile Tuple<ClusterState, byte[]>? _cluster;

    /// <summary>Any path: 200 or 503.</summary>
    public int Check(RequestTarget target) =>
        answers.Facts() is { } facts ? HealthRules.Check(facts, answers.Now, target) : 503;

    /// <summary>The same with the status document.</summary>
    public HttpReply CheckWithDocument(RequestTarget target) =>
        HttpReply.Json(Check(target), answers.Document() ?? _unborn);

    /// <summary>An agent that has not started its loop yet is alive: it may wait long for the store.</summary>
    public HttpReply Liveness() =>
        HttpReply.Status(answers.Facts() is not { } facts || HealthRules.IsAlive(facts, answers.Now) ? 200 : 503);

    public HttpReply Readiness(RequestTarget target) =>
        HttpReply.Status(answers.Facts() is { } facts && HealthRules.IsReady(facts, answers.Now, target) ? 200 : 503);

    public async ValueTask<HttpReply> AnswerAsync() =>
        HttpReply.Json(200, await fresh.DocumentAsync().ConfigureAwait(false) ?? _unborn);

    public HttpReply Metrics()
    {
        var (facts, figures) = (answers.Facts(), process());
        var document = _metrics;
        if (document is null || !document.Tells(facts, figures))
        {
            _metrics = document = new(facts, scope, name.Value, figures);
        }

        return new(200, ReplyShape.Full, "text/plain", document.At(answers.Now));
    }

    /// <summary>Asks the store, and tells what it said last when it does not answer soon.</summary>
    public async ValueTask<HttpReply> ClusterAsync()
    {
        var patience = LastKnown() is null || RetryTimeout < Patience ? RetryTimeout : Patience;
        if ((await store.AskAsync(patience).ConfigureAwait(false) ?? LastKnown()) is not { } cluster)
        {
            return StoreIsSilent();
        }

        var document = _cluster;
        if (!ReferenceEquals(document?.Item1, cluster))
        {
            _cluster = document = new(cluster, ClusterDocument.Render(cluster, scope, answers.Status?.Settings));
        }

        return HttpReply.Json(200, document!.Item2); // it is the one, or has just become it
    }

    public async ValueTask<HttpReply> HistoryAsync() =>
        await ViewAsync().ConfigureAwait(false) is { } cluster
            ? HttpReply.Json(200, ClusterDocument.RenderHistory(cluster))
            : StoreIsSilent();

    public async ValueTask<HttpReply> ConfigAsync(ConfigAccess access)
    {
        if (await ViewAsync().ConfigureAwait(false) is not { } cluster)
        {
            return StoreIsSilent();
        }

        return cluster.Config is { } config ? ConfigEndpoints.Show(config, access) : HttpReply.ErrorPage(502);
    }

    /// <summary>The failsafe members as last read, however long the store has been silent.</summary>
    public HttpReply Failsafe() =>
        (LastKnown() ?? answers.Status?.LastCluster)?.Failsafe is { } members
            ? HttpReply.Json(200, ClusterDocument.RenderFailsafe(members))
            : HttpReply.ErrorPage(502);

    /// <summary>What the store says, or said no longer than <c>ttl</c> ago; null: nothing is known.</summary>
    public ClusterState? LastKnown() =>
        (dcs.Latest as DcsReading.Answered)?.Cluster ?? answers.Status?.ClusterAt(answers.Now);

    public TimeSpan RetryTimeout => answers.RetryTimeout;

    public HttpReply StoreIsSilent() =>
        HttpReply.Text(
            503,
            FormattableString.Invariant(
                $"The configuration store did not answer within {RetryTimeout.TotalSeconds:0.#} seconds"
            )
        );

    private async ValueTask<ClusterState?> ViewAsync() =>
        LastKnown() ?? await store.AskAsync(RetryTimeout).ConfigureAwait(false);
}
