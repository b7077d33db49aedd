using System.Text.Json.Nodes;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Tests.Support;
using HaAgent.Model.Cluster;
using HaAgent.Testing.Consul;
using static HaAgent.Dcs.Tests.Support.ConsulTestAgent;

namespace HaAgent.Dcs.Tests.Consul;

/// <summary>Tests the session and the leader lock, also while Patroni or an operator changes them.</summary>
public sealed class ConsulLockTests(SharedConsul consul) : ConsulTestBase, IClassFixture<SharedConsul>
{
    private string Leader => GetPath("leader");

    [Fact]
    public async Task CreatesSessionLikePatroni_AndGuaranteesWholeTtl()
    {
        var held = await Start("a", consul.Url).LeadAsync();

        var session = (await consul.Value.Api.GetAsync($"session/info/{held.LeaseId}"))![0]!;
        Assert.Equal($"{Scope}-a", (string?)session["Name"]);
        Assert.Equal("15s", (string?)session["TTL"]);
        Assert.Equal("delete", (string?)session["Behavior"]);
        Assert.Equal(1_000_000, (long)session["LockDelay"]!);
        Assert.Empty(session["NodeChecks"]!.AsArray());
        Assert.Equal(TimeSpan.FromSeconds(30), held.GuaranteedFor);
    }

    [Fact]
    public async Task MovesKeysToSessionWithServersMinimumTtl_WhenTtlIsLowered()
    {
        var a = Start("a", consul.Url);
        var first = await a.LeadAsync();
        await a.WriteMemberAsync();
        var created = a.State.Leader!.FirstVersion;

        a.Dcs.Configure(ShortTiming.Ttl, ShortTiming.LoopWait, ShortTiming.RetryTimeout);
        var moved = await a.RenewAsync();
        await a.WriteMemberAsync();
        await consul.Value.Api.PutAsync($"session/destroy/{first.LeaseId}");
        await a.ReadFreshAsync();

        Assert.Equal(ShortTiming.Ttl, moved.GuaranteedFor);
        Assert.Equal((moved.LeaseId, created), (a.State.Leader!.LeaseId, a.State.Leader.FirstVersion));
        Assert.Equal(moved.LeaseId, Assert.Single(a.State.Members).LeaseId);
        Assert.Equal(TimeSpan.FromSeconds(20), a.Dcs.LeaseTerms.GetExpiry(ShortTiming.Ttl));
        Assert.Equal(1, a.CountMessages("no session TTL below 10 s"));
    }

    [Fact]
    public async Task KeepsOthersOutUntilGuaranteeEnds_WhenLockIsTakenFromLeader()
    {
        var a = Start("a", consul.Url, ShortTiming);
        var b = Start("b", consul.Url);
        var held = await a.LeadAsync();

        // Each of these changes would let b in, while a may still accept writes.
        await consul.Value.Api.PutAsync($"session/destroy/{held.LeaseId}");
        await AssertIsRefusedAsync(b.AcquireAsync);
        await AssertIsRefusedAsync(() => b.RenewAsync(mayCreate: true));
        await consul.Value.DeleteAsync(GetPath("haagent/renewal"));
        await consul.Value.WriteAsync(Leader, "b");
        await AssertIsRefusedAsync(() => b.RenewAsync());
        await b.ReleaseAsync();
        await AssertIsRefusedAsync(b.AcquireAsync);

        await WaitUntilAsync("b to acquire", async () => (await b.AcquireAsync()).Outcome == LeaseOutcome.Held);
        Assert.True(Now >= held.SentAt + held.GuaranteedFor);

        async Task AssertIsRefusedAsync(Func<Task<LeaseResult>> take)
        {
            await b.ReadFreshAsync();
            var result = await take();
            Assert.True(result.Outcome != LeaseOutcome.Held || Now >= held.SentAt + held.GuaranteedFor, result.Detail);
        }
    }

    [Fact]
    public async Task RemembersRenewal_WhenAnotherClientBrieflyHoldsLeaderKey()
    {
        var timing = CacheTiming.Default with { Ttl = TimeSpan.FromMinutes(10) };
        var a = Start("a", consul.Url, timing);
        var b = Start("b", consul.Url);
        var held = await a.LeadAsync();
        await b.ReadFreshAsync();

        await consul.Value.DeleteAsync(Leader);
        var other = await LockLikePatroniAsync("c", "60s");
        await b.ReadFreshAsync();
        await consul.Value.Api.PutAsync($"session/destroy/{other}");
        await b.ReadFreshAsync();
        var result = await b.AcquireAsync();

        Assert.True(Now < held.SentAt + held.GuaranteedFor);
        Assert.Equal(LeaseOutcome.NotHeld, result.Outcome);
    }

    [Fact]
    public async Task PassesAccessCheck_WhenMinimumTtlIsBelowOneSecond()
    {
        var setup = new ConsulSetup { MinimumSessionTtl = TimeSpan.FromSeconds(0.5) };
        var a = Start("a", Own(await ConsulServers.StartAsync(setup)).Members[0].ClientUrl);

        Assert.Null(await a.Dcs.FindAccessProblemAsync(a.CallTimeout, Cancellation));
    }

    [Fact]
    public async Task NamesFormerLeader_WhenAgentStartsAfterLeaderKeyWasDeleted()
    {
        await Start("a", consul.Url).LeadAsync();
        await consul.Value.DeleteAsync(Leader);

        var refused = await Start("b", consul.Url).AcquireAsync();

        Assert.Equal(LeaseOutcome.NotHeld, refused.Outcome);
        Assert.StartsWith(
            "a did not release the lock, and may accept writes",
            refused.Detail,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task LosesLockAndAcquiresItAtOnce_WhenOwnSessionIsDestroyed()
    {
        var a = Start("a", consul.Url);
        var first = await a.LeadAsync();
        await a.WriteMemberAsync();

        await consul.Value.Api.PutAsync($"session/destroy/{first.LeaseId}");

        Assert.True((await a.RenewAsync()) is { Outcome: LeaseOutcome.NotHeld, IsFree: true });
        Assert.Equal(WriteOutcome.Written, await a.WriteMemberAsync());
        Assert.NotEqual(first.LeaseId, (await a.LeadAsync()).LeaseId);
        Assert.Equal(1, a.CountMessages("was destroyed before it could expire"));
    }

    [Fact]
    public async Task CreatesNewSession_WhenReplicaSessionIsDestroyed()
    {
        var a = Start("a", consul.Url);
        await a.WriteMemberAsync();
        await consul.Value.Api.PutAsync($"session/destroy/{a.State.Members[0].LeaseId}");

        Assert.Equal(WriteOutcome.Written, await a.RenewSessionAsync());
        Assert.Equal(2, a.CountMessages("Consul created session"));
    }

    [Fact]
    public async Task LosesLockAndAbandonsSession_WhenLeaderKeyIsOverwritten()
    {
        var a = Start("a", consul.Url);
        var held = await a.LeadAsync();

        await consul.Value.WriteAsync(Leader, "c");

        var write = a.Dcs.WriteIfLeaderAsync(DcsRecord.Sync, "{}", DcsVersion.Absent, a.Deadline, Cancellation);
        Assert.Equal(WriteOutcome.Conflict, await write);
        Assert.Equal(LeaseOutcome.NotHeld, (await a.RenewAsync(mayCreate: true)).Outcome);
        await a.RenewSessionAsync();
        await a.WriteMemberAsync();
        Assert.Equal(held.LeaseId, a.State.Leader!.LeaseId);
        Assert.NotEqual(held.LeaseId, a.State.Members[0].LeaseId);
    }

    [Theory]
    [InlineData(true, LeaseOutcome.NotHeld)]
    [InlineData(false, LeaseOutcome.Held)]
    public async Task LocksKeyAgain_OnlyIfItWasNeverDeleted(bool isDeleted, LeaseOutcome expected)
    {
        var a = Start("a", consul.Url);
        var held = await a.LeadAsync();

        await (isDeleted ? consul.Value.DeleteAsync(Leader) : Task.CompletedTask);
        await consul.Value.Api.PutAsync($"kv{Leader}{(isDeleted ? "" : $"?release={held.LeaseId}")}", "a");

        Assert.Equal(expected, (await a.RenewAsync()).Outcome);
        Assert.Equal(isDeleted, a.State.Leader!.LeaseId.IsNone);
    }

    [Fact]
    public async Task DoesNotAcquire_WhenLeaderKeyHasNoSession()
    {
        await consul.Value.WriteAsync(Leader, "c");

        Assert.Equal(LeaseOutcome.NotHeld, (await Start("a", consul.Url).AcquireAsync()).Outcome);
        Assert.Equal("c", (await consul.Value.ReadAsync(Leader))!.Value);
    }

    [Fact]
    public async Task TakesKeysOverFromPatroni_DespiteRenewalOfEarlierLeader()
    {
        await Start("b", consul.Url).LeadAsync();
        await consul.Value.DeleteAsync(Leader);
        var patroni = await LockLikePatroniAsync("a", "10s");

        var a = Start("a", consul.Url);
        var held = await a.RenewAsync();
        await a.WriteMemberAsync();
        await consul.Value.Api.PutAsync($"session/destroy/{patroni}");
        await a.ReadFreshAsync();

        Assert.Equal(LeaseOutcome.Held, held.Outcome);
        Assert.Equal(held.LeaseId, a.State.LeaderMember!.LeaseId);
        Assert.Equal(held.LeaseId, a.State.Leader!.LeaseId);
    }

    [Fact]
    public async Task LeavesKeysAlone_WhileNameIsUnverified()
    {
        var other = await LockLikePatroniAsync("a", "60s");
        var a = Start("a", consul.Url);
        a.Dcs.IsNameUnverified = true;

        Assert.Equal(LeaseOutcome.Unknown, (await a.RenewAsync(mayCreate: true)).Outcome);
        Assert.Equal(LeaseOutcome.Unknown, (await a.ReclaimAsync(a.State.Leader!.Version)).Outcome);
        Assert.Equal(WriteOutcome.Conflict, await a.ReleaseAsync());
        Assert.Equal(WriteOutcome.Unknown, await a.WriteMemberAsync());
        var keys = (await consul.Value.ReadAllAsync(GetPath(""))).Values;
        Assert.NotEmpty(keys);
        Assert.All(keys, key => Assert.Equal(other, key.Lease));
    }

    [Fact]
    public async Task ReportsLeadersSessionAsRenewed_AfterTwoRenewals()
    {
        var leader = Start("a", consul.Url);
        var sameName = Start("a", consul.Url);
        var session = (await leader.LeadAsync()).LeaseId;
        List<bool> results = [];

        for (var i = 0; i < 3; i++)
        {
            await sameName.ReadFreshAsync();
            results.Add(await sameName.Dcs.IsBeingRenewedAsync(session, sameName.Deadline, Cancellation));
            results.Add(await sameName.Dcs.IsBeingRenewedAsync(session, sameName.Deadline, Cancellation));
            await leader.RenewAsync();
        }

        Assert.Equal([false, false, false, false, true, true], results);
    }

    [Fact]
    [Slow]
    public async Task ReportsSessionAsRenewed_OnlyWhenItOutlivesItsExpiry()
    {
        var dead = await LockLikePatroniAsync("a", "10s");
        var alive = await CreateSessionAsync("10s");
        var a = Start("a", consul.Url);

        await WaitUntilAsync("the proof of a renewal", async () =>
        {
            await consul.Value.Api.PutAsync($"session/renew/{alive}");
            Assert.False(await a.Dcs.IsBeingRenewedAsync(LeaseId.FromText(dead), a.Deadline, Cancellation));
            return await a.Dcs.IsBeingRenewedAsync(LeaseId.FromText(alive), a.Deadline, Cancellation);
        });

        Assert.Null(await consul.Value.ReadAsync(Leader));
    }

    [Fact]
    [Slow]
    public async Task AcquiresWithoutFurtherWait_WhenSessionHasExpired()
    {
        var a = Start("a", consul.Url, ShortTiming);
        var b = Start("b", consul.Url);
        var held = await a.LeadAsync();
        await b.WaitForStateAsync("a to lead", state => !state.IsUnlocked);

        await b.WaitForStateAsync("the session to expire", state => state.IsUnlocked);

        // The doubled TTL keeps out a Patroni member that the leader has not seen.
        Assert.True(Now >= held.SentAt + a.Dcs.LeaseTerms.GetExpiry(ShortTiming.Ttl));
        await b.LeadAsync();
        await a.RenewSessionAsync();
        Assert.Equal(1, a.CountMessages("has expired or was destroyed"));
    }

    [Fact]
    public async Task GivesKeyNewVersion_WhenValueIsUnchanged()
    {
        var a = Start("a", consul.Url);
        await a.WriteAsync(DcsRecord.Config, "{}");
        var first = a.State.ConfigVersion;

        await a.WriteAsync(DcsRecord.Config, "{}", first);

        Assert.True(first.IsOlderThan(a.State.ConfigVersion));
    }

    [Fact]
    public async Task DeniesWrite_WhenValueIsTooLarge()
    {
        var a = Start("a", consul.Url);

        Assert.Equal(WriteOutcome.Denied, await a.WriteAsync(DcsRecord.History, new string(' ', 400_000)));
        Assert.Equal(1, a.CountMessages("limits.txn_max_req_len"));
        Assert.Equal(1, a.CountMessages("524288"));
    }

    private async Task<string> CreateSessionAsync(string ttl)
    {
        var request = new JsonObject
        {
            ["TTL"] = ttl,
            ["Behavior"] = "delete",
            ["LockDelay"] = "1ms",
        };
        return (string)(await consul.Value.Api.PutAsync("session/create", request.ToJsonString()))!["ID"]!;
    }

    private async Task<string> LockLikePatroniAsync(string name, string ttl)
    {
        var session = await CreateSessionAsync(ttl);
        await consul.Value.Api.PutAsync($"kv{Leader}?acquire={session}", name);
        await consul.Value.Api.PutAsync($"kv{GetPath($"members/{name}")}?acquire={session}", "{}");
        return session;
    }
}
