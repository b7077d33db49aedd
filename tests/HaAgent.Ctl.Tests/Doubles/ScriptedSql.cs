using HaAgent.Ctl.Sql;

namespace HaAgent.Ctl.Tests.Doubles;

/// <summary>Records each query and returns the given outcomes in order.</summary>
internal sealed class ScriptedSql(params SqlAnswer[] answers) : ISqlServers
{
    private readonly Queue<SqlAnswer> _answers = new(answers);

    public List<(SqlTarget Target, string Sql)> Asked { get; } = [];

    /// <summary>Called before each outcome is returned.</summary>
    public Action? OnQuery { get; set; }

    public Task<SqlAnswer> QueryAsync(SqlTarget target, string sql, CancellationToken cancellationToken)
    {
        Asked.Add((target, sql));
        OnQuery?.Invoke();
        return Task.FromResult(_answers.TryDequeue(out var answer) ? answer : new SqlAnswer.Failed("not expected"));
    }
}
