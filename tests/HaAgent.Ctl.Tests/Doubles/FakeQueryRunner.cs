using HaAgent.Ctl.Sql;

namespace HaAgent.Ctl.Tests.Doubles;

/// <summary>Records each query and returns the given outcomes in order.</summary>
internal sealed class FakeQueryRunner(params QueryOutcome[] outcomes) : IQueryRunner
{
    private readonly Queue<QueryOutcome> _outcomes = new(outcomes);

    public List<(SqlTarget Target, string Sql)> Queries { get; } = [];

    /// <summary>Called before each outcome is returned.</summary>
    public Action? OnQuery { get; set; }

    public Task<QueryOutcome> QueryAsync(SqlTarget target, string sql, CancellationToken cancellationToken)
    {
        Queries.Add((target, sql));
        OnQuery?.Invoke();
        return Task.FromResult(
            _outcomes.TryDequeue(out var outcome) ? outcome : new QueryOutcome.Failed("not expected")
        );
    }
}
