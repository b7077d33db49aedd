using HaAgent.Dcs.Consul.Options;
using HaAgent.Dcs.Transport;

namespace HaAgent.Dcs.Consul.Client;

/// <summary>Finds the cause of failed reads for the <see cref="OutageReporter"/>. Calls must not overlap.</summary>
internal sealed class ConsulOutageDiagnosis(ConsulConnection connection)
{
    private static readonly TimeSpan DiagnosisTimeout = TimeSpan.FromSeconds(1);

    private static readonly ConsulError AgentFrozen = new(
        ConsulErrorKind.TimedOut,
        "the Consul agent does not respond, so it is frozen, overloaded or cut off; check its process, or restart it"
    );

    private readonly OutageReporter _reporter = new(
        "Consul",
        $"Consul at {connection.Address}",
        () => connection.Now,
        connection.Log
    );

    /// <summary>Records a failed read, and logs the outage if a message is due.</summary>
    /// <param name="aclToken">The ACL token at the start of the failed read.</param>
    public async Task RecordFailureAsync(ConsulError error, ConsulToken? aclToken, CancellationToken cancellationToken)
    {
        var failedAt = connection.Now;
        if (error.Kind == ConsulErrorKind.TimedOut)
        {
            error = await DiagnoseTimeoutAsync(cancellationToken) ?? error;
        }

        // The connection logs a permanent error itself.
        var call = new DcsCall(connection.Now + connection.RequestTimeout, cancellationToken);
        await connection.HandleFailureAsync(error, aclToken, call);
        if (!error.IsPermanent)
        {
            _reporter.RecordFailure(failedAt, error.Message);
        }
    }

    public void RecordSuccess() => _reporter.RecordSuccess();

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
