using HaAgent.Dcs.Tests.Support;
using HaAgent.Model.Cluster;
using HaAgent.Testing.Dcs;

namespace HaAgent.Dcs.Tests.Consul;

/// <summary>Tests requests whose responses are lost, and requests that reach Consul after their timeout.</summary>
public sealed class ConsulLostReplyTests : ConsulTestBase, IClassFixture<SharedConsul>
{
    private const string Sync = """{"leader":"a","quorum":0,"sync_standby":null}""";

    private readonly SharedConsul _consul;
    private readonly ResponseDroppingProxy _proxy;
    private readonly ConsulTestAgent _a;
    private readonly ConsulTestAgent _b;

    public ConsulLostReplyTests(SharedConsul consul)
    {
        _consul = consul;
        _proxy = Own(new ResponseDroppingProxy(consul.Value.Members[0].ClientPort));
        _a = Start("a", $"http://{_proxy.Endpoint}");
        _b = Start("b", consul.Url);
    }

    [Fact]
    public async Task ConfirmsAcquisitionAndRelease_WhenResponsesAreLost()
    {
        await _a.WriteMemberAsync();

        var acquired = await LoseResponseAsync(_a.AcquireAsync, state => !state.IsUnlocked);
        var released = await LoseResponseAsync(_a.ReleaseAsync, state => state.IsUnlocked);

        Assert.Equal((LeaseOutcome.Held, WriteOutcome.Written), (acquired.Outcome, released));
        await _b.LeadAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ConfirmsWriteByReadingItBack(bool isConditional)
    {
        await _a.ReadFreshAsync();

        var outcome = await LoseResponseAsync(
            () => _a.WriteAsync(DcsRecord.Initialize, "", isConditional ? DcsVersion.Absent : null),
            state => state.Initialize is not null
        );

        Assert.Equal(WriteOutcome.Written, outcome);
        Assert.Equal(_b.State.InitializeVersion, _a.State.InitializeVersion);
    }

    [Fact]
    public async Task DoesNotMistakeAnotherNodesInitializeKeyForItsOwn()
    {
        await _a.ReadFreshAsync();
        _proxy.WithholdRequests(true);
        var claim = _a.WriteAsync(DcsRecord.Initialize, "", DcsVersion.Absent);

        Assert.Equal(WriteOutcome.Written, await _b.WriteAsync(DcsRecord.Initialize, "", DcsVersion.Absent));
        _proxy.WithholdRequests(false);
        _proxy.CloseConnections();

        Assert.Equal(WriteOutcome.Conflict, await claim);
    }

    [Fact]
    public async Task DelayedRelease_DoesNotDeleteKeyThatWasRenewedSince()
    {
        await _a.LeadAsync();
        Assert.Equal(WriteOutcome.Unknown, await WithholdAsync(_a.ReleaseAsync));
        Assert.Equal(LeaseOutcome.Held, (await _a.RenewAsync()).Outcome);

        await DeliverAsync();

        Assert.Equal("a", _b.State.LeaderName.Value);
    }

    [Fact]
    public async Task DelayedRenewal_DoesNotUndoRelease()
    {
        await _a.LeadAsync();
        Assert.Equal(LeaseOutcome.Unknown, (await WithholdAsync(() => _a.RenewAsync())).Outcome);
        await _a.ReleaseAsync();

        await DeliverAsync();

        await _b.LeadAsync();
    }

    [Theory]
    [InlineData("haagent/renewal")]
    [InlineData("status")]
    [InlineData("failsafe")]
    public async Task DelayedAcquisition_FailsAfterAnotherLeaderHasWritten(string key)
    {
        await _a.WriteMemberAsync();
        Assert.Equal(LeaseOutcome.Unknown, (await WithholdAsync(_a.AcquireAsync)).Outcome);
        await _consul.Value.WriteAsync(GetPath(key), "{}");

        await DeliverAsync();

        Assert.True(_b.State.IsUnlocked);
    }

    [Fact]
    public async Task DelayedLeaderWrite_FailsInLaterTenureOfSameSession()
    {
        await _a.LeadAsync();
        var outcome = await WithholdAsync(() =>
            _a.Dcs.WriteIfLeaderAsync(DcsRecord.Sync, Sync, DcsVersion.Absent, _a.Deadline, Cancellation)
        );
        await _a.ReleaseAsync();
        await _a.LeadAsync();

        await DeliverAsync();

        Assert.Equal(WriteOutcome.Unknown, outcome);
        Assert.False(_b.State.Sync.IsActive);
    }

    /// <summary>
    /// Runs a call, and drops the responses until another member sees that the call has taken effect.
    /// </summary>
    private async Task<T> LoseResponseAsync<T>(Func<Task<T>> call, Func<ClusterState, bool> hasTakenEffect)
    {
        _proxy.DropResponses();
        var running = call();
        await _b.WaitForStateAsync("the request to take effect", hasTakenEffect);
        _proxy.CloseConnections();
        return await running;
    }

    /// <summary>Runs a call whose requests do not reach Consul before its deadline.</summary>
    private async Task<T> WithholdAsync<T>(Func<Task<T>> call)
    {
        var timeout = _a.CallTimeout;
        _proxy.WithholdRequests(true);
        _a.CallTimeout = TimeSpan.FromSeconds(1);
        var result = await call();
        _a.CallTimeout = timeout;
        _proxy.WithholdRequests(false);
        _proxy.CloseConnections();
        return result;
    }

    private async Task DeliverAsync()
    {
        Assert.NotEqual(0, await _proxy.DeliverWithheldWritesAsync());
        await _b.ReadFreshAsync();
    }
}
