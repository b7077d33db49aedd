using System.Globalization;
using HaAgent.EndToEnd.Tests.Examples;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Ansible;

/// <summary>
/// Clients on a host that insert rows: three keep their sessions, and one connects for each row. Unlike the test
/// process, they reach the addresses in the certificates, so they use the connection string that a user would.
/// </summary>
internal sealed class PsqlClients(DeploymentHost host, string connection, string password)
{
    private string Psql => $"PGPASSWORD={password} psql -XAtq -v ON_ERROR_STOP=1 {ShellText.Quote(connection)}";

    public async Task StartAsync()
    {
        const string Insert = "INSERT INTO writes DEFAULT VALUES RETURNING id";
        await QueryAsync("CREATE TABLE writes (id bigserial, at timestamptz DEFAULT clock_timestamp())");
        var script = $$"""
            exec >>/root/acknowledged 2>>/root/errors
            for client in 1 2 3; do
              while sleep 0.2; do {{Psql}} <<<'{{Insert}} \watch 0.1'; done &
            done
            while sleep 0.5; do {{Psql}} -c '{{Insert}}'; done
            """;
        await host.RunAsync($"echo {ShellText.Quote(script)} >/root/clients; systemd-run bash /root/clients");
        await host.WaitUntilAsync("test -s /root/acknowledged");
    }

    public Task<string> QueryAsync(string sql) => host.RunAsync($"{Psql} -c {ShellText.Quote(sql)}");

    public async Task AssertNoFailuresAsync()
    {
        await AssertNoLossAsync();
        Assert.Equal("", await host.RunAsync("cat /root/errors"));
    }

    /// <summary>Waits for further commits, and checks that every acknowledged row exists.</summary>
    public async Task AssertNoLossAsync()
    {
        var count = await host.RunAsync("wc -l </root/acknowledged");
        await host.WaitUntilAsync($"(($(wc -l </root/acknowledged) > {count} + 20))");
        var acknowledged = (await host.RunAsync("grep . /root/acknowledged")).Split('\n');
        Assert.Empty(acknowledged.Except((await QueryAsync("SELECT id FROM writes")).Split('\n')));
        var gap = await QueryAsync(
            "SELECT extract(epoch FROM max(gap)) FROM (SELECT at - lag(at) OVER (ORDER BY at) AS gap FROM writes) g"
        );
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"{acknowledged.Length} commits so far; longest gap {double.Parse(gap, CultureInfo.InvariantCulture):0.0} s"
        );
    }
}
