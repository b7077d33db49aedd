using HaAgent.Core.Server;

namespace HaAgent.Rest;

/// <summary>
/// Provides the document of <c>GET /patroni</c>, with WAL positions that were read after the request arrived.
/// Concurrent requests share one probe.
/// </summary>
internal sealed class FreshStatus
{
    /// <summary>The other members wait two seconds for the whole response.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private readonly StatusAnswers _answers;
    private readonly IPostgresServer _postgres;
    private readonly CancellationToken _stop;
    private readonly SharedQuestion<byte[]> _next;

    public FreshStatus(StatusAnswers answers, IPostgresServer postgres, TimeProvider clock, CancellationToken stop)
    {
        (_answers, _postgres, _stop) = (answers, postgres, stop);
        _next = new SharedQuestion<byte[]>(MeasureAsync, () => Patience, clock, stop);
    }

    /// <returns>Null until the HA loop has published its first status.</returns>
    public async ValueTask<byte[]?> DocumentAsync() =>
        _answers.Status is null ? null : await _next.AskAsync(Patience) ?? _answers.ToPeer(measured: null);

    private async Task<byte[]?> MeasureAsync()
    {
        var asked = _answers.Now;
        var reading = await _postgres.ProbeAsync(asked + Patience, _stop);
        return _answers.ToPeer(
            reading.Sql is SqlReading.Answered answered && answered.AskedAt >= asked ? reading : null
        );
    }
}
