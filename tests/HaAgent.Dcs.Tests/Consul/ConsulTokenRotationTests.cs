using HaAgent.Core.Cluster;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Consul.Client;
using HaAgent.Dcs.Consul.Keys;
using HaAgent.Dcs.Consul.Options;
using HaAgent.Dcs.Tests.Support;
using HaAgent.Testing;

namespace HaAgent.Dcs.Tests.Consul;

/// <summary>Tests requests that are in flight while the connection switches to another ACL token.</summary>
public sealed class ConsulTokenRotationTests(SharedSecureConsul consul)
    : ConsulTestBase,
        IClassFixture<SharedSecureConsul>
{
    private const string Revoked = "88888888-2222-3333-4444-555555555555";
    private const string Mistyped = "99999999-2222-3333-4444-555555555555";

    private readonly MessageCollector _log = new();
    private readonly TaskCompletionSource _responsesReleased = new();

    private static ConsulCall Call => new(ConsulTestAgent.Now + TimeSpan.FromSeconds(20), Cancellation);

    [Fact]
    public async Task RetriesEveryRequest_WhenSeveralAreDeniedWithPreviousToken()
    {
        using var connection = Connect(Revoked);
        await ReloadAsync(connection, (await consul.Value.CreateTokenAsync()).Secret, isVerified: false);
        var reads = new[] { ReadWithDelayedResponseAsync(connection), ReadWithDelayedResponseAsync(connection) };

        _responsesReleased.SetResult();

        Assert.All(await Task.WhenAll(reads), read => Assert.Null(read.Error));
        Assert.DoesNotContain(_log.Messages, line => line.Contains("token is unknown", StringComparison.Ordinal));
    }

    [Fact]
    public async Task KeepsWorkingToken_WhenDenialOfEarlierTokenArrivesLate()
    {
        var working = (await consul.Value.CreateTokenAsync()).Secret;
        using var connection = Connect(Revoked);
        var read = ReadWithDelayedResponseAsync(connection);
        await ReloadAsync(connection, working, isVerified: true);
        await ReloadAsync(connection, Mistyped, isVerified: false);

        _responsesReleased.SetResult();

        Assert.Null((await read).Error);
        Assert.Equal(working, connection.Client.Options.Token?.Secret);
    }

    [Fact]
    public async Task DoesNotTakeHiddenKeyForAbsent_WhenTokenChangesDuringRead()
    {
        var unprivileged = await consul.Value.CreateTokenAsync("""key_prefix "other/" { policy = "read" }""");
        var working = await consul.Value.CreateTokenAsync();
        await consul.Value.WriteAsync(GetPath("leader"), "b");
        using var connection = Connect(unprivileged.Secret);

        var read = new ConsulKeyStore(connection).ReadAsync(Call);
        await ReloadAsync(connection, working.Secret, isVerified: true);

        Assert.Equal("b", Assert.IsType<DcsReading.Available>(await read).Cluster.LeaderName.Value);
    }

    private Task<ConsulResult<ConsulListing>> ReadWithDelayedResponseAsync(ConsulConnection connection)
    {
        var (keys, call) = (new ConsulKeyStore(connection), Call);
        return connection.RetryAsync(AttemptAsync, call);

        async Task<ConsulResult<ConsulListing>> AttemptAsync()
        {
            var result = await keys.RefreshAsync(call);
            await _responsesReleased.Task;
            return result;
        }
    }

    private Task ReloadAsync(ConsulConnection connection, string token, bool isVerified) =>
        connection.ReloadAsync(ReadOptions(token), _ => Task.FromResult(isVerified ? null : ConsulError.NoLeader));

    private ConsulConnection Connect(string token) =>
        new(ReadOptions(token), CacheTiming.Default, TimeProvider.System, _log);

    private ConsulOptions ReadOptions(string token) =>
        ConsulOptions.Read(consul.CreateSection(token), Scope, "service", "a");
}
