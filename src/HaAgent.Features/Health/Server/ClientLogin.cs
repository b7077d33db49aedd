using HaAgent.Model.Findings;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Connections.Sql;
using Npgsql;

namespace HaAgent.Features.Health.Server;

/// <summary>Logs in as an application does, and checks that the session could write. Writes nothing.</summary>
public sealed record ClientLogin(UserCredentials User, string Database)
{
    private const string Query =
        "SELECT pg_catalog.pg_is_in_recovery(), pg_catalog.current_setting('transaction_read_only')";

    private const int TimeoutSeconds = 4;

    /// <summary>Returns the fault, or null if each of the concurrent logins has got a writable session.</summary>
    public async Task<Finding?> CheckAsync(SqlAddress address, int logins, TimeProvider clock)
    {
        try
        {
            var rows = await Task.WhenAll(Enumerable.Range(0, logins).Select(_ => QueryAsync(address, clock)));
            if (rows.Any(row => row is [true, _]))
            {
                return FindingCatalog.ClientAddressReplica.Critical(
                    $"the applications' address {address} leads to a read-only replica",
                    "Let the proxy check /primary of the REST API, or point the DNS name or the address to the leader.",
                    command: null
                );
            }

            return rows.Any(row => row is [_, "on"])
                ? Report("gets a read-only session", "A client may have left a pooled connection read-only.")
                : null;
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException)
        {
            var finding = Report("fails", "Check haagent.client_authentication, the pooler and pg_hba.conf.");
            return finding.WithDetail(SqlErrors.Describe(e));
        }

        Finding Report(string result, string advice) =>
            FindingCatalog.ClientLogin.Critical(
                $"the applications' login {result}",
                $"at {address}",
                advice,
                command: null
            );
    }

    private async Task<object?[]> QueryAsync(SqlAddress address, TimeProvider clock)
    {
        var source = PostgresConnections.GetPlainSource(address.Host, address.Port, User, Database, TimeoutSeconds);
        var timeout = TimeSpan.FromSeconds(TimeoutSeconds);
        await using var session = await SqlSession.OpenAsync(source, clock, timeout, CancellationToken.None);
        return (await session.QueryAsync(Query))[0];
    }
}
