using HaAgent.Dcs.Consul.Options;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Consul.Client;

/// <summary>
/// Summarizes failed reads as one outage. Logs a message with the cause when the outage starts, a reminder every five
/// minutes or for a new cause, and a message when the outage ends. Calls must not overlap.
/// </summary>
internal sealed class ConsulOutageReporter(ConsulConnection connection)
{
    /// <summary>How many different causes of one outage are logged as soon as they appear.</summary>
    private const int MaxCauses = 4;

    /// <summary>An outage shorter than this, such as one closed connection, is not reported.</summary>
    private static readonly TimeSpan MinDuration = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan DiagnosisTimeout = TimeSpan.FromSeconds(1);

    private static readonly ConsulError AgentFrozen = new(
        ConsulErrorKind.TimedOut,
        "the Consul agent does not respond, so it is frozen, overloaded or cut off; check its process, or restart it"
    );

    private readonly HashSet<ConsulError> _reportedCauses = [];
    private Instant? _failingSince;
    private Instant? _reportedAt;

    /// <summary>Records a failed read, and logs the outage if a message is due.</summary>
    /// <param name="aclToken">The ACL token at the start of the failed read.</param>
    public async Task RecordFailureAsync(ConsulError error, ConsulToken? aclToken, CancellationToken cancellationToken)
    {
        var since = _failingSince ??= connection.Now;
        if (error.Kind == ConsulErrorKind.TimedOut)
        {
            error = await DiagnoseTimeoutAsync(cancellationToken) ?? error;
        }

        // The connection logs a permanent error itself.
        var call = new ConsulCall(connection.Now + connection.RequestTimeout, cancellationToken);
        await connection.HandleFailureAsync(error, aclToken, call);
        var duration = connection.Now - since;
        if (error.IsPermanent || duration < MinDuration)
        {
            return;
        }

        var isNewCause = _reportedCauses.Count < MaxCauses && _reportedCauses.Add(error);
        if (_reportedAt is null)
        {
            _reportedAt = connection.Now;
            ConsulLog.OutageStarted(connection.Log, connection.Address, error.Message);
        }
        else if (isNewCause || connection.Now - _reportedAt >= ConsulConnection.ReminderInterval)
        {
            _reportedAt = connection.Now;
            ConsulLog.OutageContinues(connection.Log, connection.Address, duration.TotalSeconds, error.Message);
        }
    }

    public void RecordSuccess()
    {
        if (_failingSince is { } since && _reportedAt is not null)
        {
            ConsulLog.OutageEnded(connection.Log, (connection.Now - since).TotalSeconds);
        }

        (_failingSince, _reportedAt) = (null, null);
        _reportedCauses.Clear();
    }

    /// <summary>
    /// Determines which part of Consul has failed. A timeout does not show that, because the Consul agent holds a
    /// request for several seconds while the servers have no leader.
    /// </summary>
    /// <returns>Null if every part responds.</returns>
    private async Task<ConsulError?> DiagnoseTimeoutAsync(CancellationToken cancellationToken)
    {
        // The Consul agent answers a request for an unknown path without contacting a server.
        if ((await GetAsync("", cancellationToken)).Status is null)
        {
            return AgentFrozen;
        }

        var leader = await GetAsync("status/leader", cancellationToken);
        if (!leader.IsSuccess)
        {
            return ConsulError.NoServer;
        }

        return leader.Text.Trim() == "\"\"" ? ConsulError.NoLeader : null;
    }

    private Task<ConsulReply> GetAsync(string path, CancellationToken cancellationToken) =>
        connection.Client.SendAsync(new ConsulRequest(HttpMethod.Get, path), DiagnosisTimeout, cancellationToken);
}
