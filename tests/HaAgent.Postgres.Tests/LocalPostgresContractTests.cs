using System.Text.Json.Nodes;
using HaAgent.Shared.Servers;

namespace HaAgent.Postgres.Tests;

/// <summary>Runs the contract tests against real PostgreSQL servers.</summary>
public sealed class LocalPostgresContractTests : PostgresContractTests
{
    private readonly Stack<TestServer> _servers = [];

    private static JsonObject DynamicConfig =>
        new()
        {
            ["postgresql"] = new JsonObject
            {
                ["parameters"] = new JsonObject
                {
                    ["wal_level"] = "logical",
                    ["wal_retrieve_retry_interval"] = "100ms",
                },
            },
        };

    /// <summary>The first server owns the directory that holds all servers, so it is disposed last.</summary>
    private string? RootDirectory => _servers.LastOrDefault()?.RootDirectory;

    protected override async Task<ContractServer> OpenAsync(string name) =>
        Add(await TestServer.OpenAsync(name, UseFastBaseBackup, DynamicConfig, RootDirectory));

    /// <remarks>A copy of the template cluster is much faster than initdb.</remarks>
    protected override async Task<ContractServer> StartPrimaryAsync() =>
        Add(await TestServer.StartPrimaryAsync("a", dynamicConfig: DynamicConfig, rootDirectory: RootDirectory));

    protected override async Task RunAsync(Func<Task> test)
    {
        try
        {
            await test();
        }
        finally
        {
            foreach (var server in _servers)
            {
                await server.DisposeAsync();
            }
        }
    }

    private static void UseFastBaseBackup(JsonObject configuration) =>
        configuration["postgresql"]!["basebackup"] = new JsonArray(
            "no-sync",
            new JsonObject { ["checkpoint"] = "fast" }
        );

    private ContractServer Add(TestServer test)
    {
        _servers.Push(test);
        return new(test.Server, test.Upstream, TestServer.Clock, () =>
            test.QueryAsync("CREATE TABLE IF NOT EXISTS t (x int); INSERT INTO t VALUES (1)")
        );
    }
}
