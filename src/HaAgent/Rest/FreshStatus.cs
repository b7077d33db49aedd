using HaAgent.Core.Server;

namespace HaAgent.Rest;

/// <summary>The document of <c>GET /patroni</c>. Its positions are measured after the request has arrived, once for all who wait.</summary>
internal sealed class FreshStatus
{
    /// <summary>The other members wait two seconds for the whole answer.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private readonly StatusAnswers _answers;
    private readonly IPostgresServer _postgres;
    private readonly CancellationToken _stop;
    private readonly SharedQuestion<byte[]> _next;

    public FreshStatus(StatusAnswers answers, IPostgresServer postgres, TimeProvider clock, CancellationToken stop)
    {
        (_answers, _postgres, _stop) = (answers, postgres, stop);
        _next = new(MeasureAsync, () => Patience, clock, stop);
    }

    /// <returns>Null until the loop has ended its first turn.</returns>
    public async ValueTask<byte[]?> DocumentAsync() =>
        _answers.Status is null ? null : await _next.AskAsync(Patience).ConfigureAwait(false) ?? _answers.ToPeer(null);

    private async Task<byte[]?> MeasureAsync()
    {
        var asked = _answers.Now;
        var reading = await _postgres.ProbeAsync(asked + Patience, _stop).ConfigureAwait(false);
        return _answers.ToPeer(
            reading.Sql is SqlReading.Answered answered && answered.AskedAt >= asked ? reading : null
        );
    }
}
