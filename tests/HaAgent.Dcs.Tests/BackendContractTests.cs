using HaAgent.Dcs.Contracts;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Dcs.Tests;

/// <summary>
/// The tests that every backend of <see cref="DcsFactory"/> must pass against a real server: those of the agent's
/// connection, and those of the connection for <c>haagentctl</c>. Each test has its own cluster name.
/// </summary>
public abstract class BackendContractTests : DcsContractTests
{
    protected string Scope { get; } = Guid.NewGuid().ToString("N");

    [Fact]
    public Task OperatorReadsAndWritesKeysOfAgents() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            var held = await a.AcquireAsync(null, Deadline, Cancellation);
            await using var client = OpenForOperator(Scope);
            Assert.Equal(held.LeaseId, (await ReadFreshAsync(client)).Leader?.LeaseId);
            Assert.Equal(WriteOutcome.Written, await WriteConfigAsync(client, """{"ttl":40}"""));
            Assert.Equal(WriteOutcome.Conflict, await WriteConfigAsync(client, """{"ttl":50}"""));
            Assert.Equal("""{"ttl":40}""", (await ReadFreshAsync(a)).Config?.Json);
        });

    [Fact]
    public Task OperatorDeletesOnlyTheNamedCluster() =>
        TestAsync(async () =>
        {
            await using var client = OpenForOperator(Scope);
            await using var neighbor = OpenForOperator(Scope + "2");
            await WriteConfigAsync(client, "{}");
            await WriteConfigAsync(neighbor, "{}");
            await StartAgent("a").AcquireAsync(null, Deadline, Cancellation);
            Assert.Equal(WriteOutcome.Written, await client.DeleteClusterAsync(Deadline, Cancellation));
            Assert.True(await ReadFreshAsync(client) is { Config: null, IsUnlocked: true });
            Assert.NotNull((await ReadFreshAsync(neighbor)).Config);
        });

    [Fact]
    public Task ListsClustersOfTheNamespace() =>
        TestAsync(async () =>
        {
            var member = StartAgent("leader");
            await member.AcquireAsync(null, Deadline, Cancellation);
            await member.WriteMemberAsync("{}", Deadline, Cancellation);
            var otherScope = Scope + (IsKeyValueStore ? "2/0" : "2-0");
            await using var neighbor = OpenForOperator(otherScope);
            await WriteConfigAsync(neighbor, "{}");

            var listing = await neighbor.ListClustersAsync(Deadline, Cancellation);

            Assert.Equal(
                [(Scope, "leader", true), (otherScope, "", false)],
                listing
                    .Clusters.Where(cluster => cluster.Name.StartsWith(Scope, StringComparison.Ordinal))
                    .Select(cluster =>
                        (
                            cluster.Name,
                            string.Join(',', cluster.State.Members.Select(found => found.Name)),
                            cluster.State.LeaderMember is not null
                        )
                    )
            );
        });

    [Fact]
    public Task PassesServerCheck() =>
        TestAsync(async () =>
            Assert.Empty((await CreateBackend(Scope, "a").CheckServersAsync(Clock, Cancellation)).Errors)
        );

    [Fact]
    public Task KeepsLock_WhenConfigurationIsReloaded() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            var held = await a.AcquireAsync(null, Deadline, Cancellation);
            await a.ReloadAsync(CreateBackend(Scope, "a"), Cancellation);
            Assert.Equal(held.LeaseId, (await a.RenewAsync(mayCreate: false, Deadline, Cancellation)).LeaseId);
        });

    /// <summary>Creates the backend for the test's server.</summary>
    protected abstract IDcsBackend CreateBackend(string scope, string memberName);

    protected sealed override IAgentDcs Start(string name)
    {
        var defaults = HaSettings.Default.Timing;
        var timing = defaults with { RetryTimeout = ServerTimeout ?? defaults.RetryTimeout };
        return CreateBackend(Scope, name).Start(timing, Clock, new Random(), NullLogger.Instance);
    }

    private IOperatorDcs OpenForOperator(string scope) => CreateBackend(scope, memberName: "").OpenForOperator(Clock);

    private Task<WriteOutcome> WriteConfigAsync(IOperatorDcs client, string json) =>
        client.WriteAsync(DcsRecord.Config, json, DcsVersion.Absent, Deadline, Cancellation);
}
