using HaAgent.Core.State.Lease;
using HaAgent.Dcs.Contracts;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Values;
using HaAgent.Runtime.Threading;

namespace HaAgent.Dcs.Tests;

/// <summary>
/// The tests that every <see cref="IAgentDcs"/> must pass. Each implementation has a derived test class.
/// </summary>
public abstract class DcsContractTests
{
    protected const string MemberJson = """{"conn_url":"postgres://10.0.0.1:5432/postgres","state":"running"}""";

    protected static readonly TimeSpan ShortTtl = TimeSpan.FromSeconds(5);

    private readonly List<IDcs> _agents = [];

    protected static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    /// <summary>The clock that the DCS and the agents use.</summary>
    protected virtual TimeProvider Clock => TimeProvider.System;

    /// <summary>Whether the DCS has leases and arbitrary names. Kubernetes has neither.</summary>
    protected virtual bool IsKeyValueStore => true;

    /// <summary>If set, replaces the call timeout and <c>retry_timeout</c>, because a real server can stall.</summary>
    protected virtual TimeSpan? ServerTimeout => null;

    protected Instant Deadline => Instant.Now(Clock) + (ServerTimeout ?? TimeSpan.FromSeconds(10));

    [Theory]
    [InlineData(null)]
    [InlineData(DcsRecord.Sync)]
    [InlineData(DcsRecord.Config)]
    [InlineData(DcsRecord.Challenge)]
    public Task TakesOverTheLock_OnlyIfNothingHasChanged(DcsRecord? changed) =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            var b = StartAgent("b");
            if (b.EarlyTakeover is not { } takeover)
            {
                Assert.Matches("Consul|ZooKeeper", b.Name);
                return;
            }

            await WriteAsync(a, DcsRecord.Config, "{}");
            await a.AcquireAsync(null, Deadline, Cancellation);
            await a.WriteMemberAsync("""{"role":"primary","timeline":3}""", Deadline, Cancellation);
            var earlier = new DeposedPrimary(new("c"), new(2), "7710413840860529352", Successor: new("a"));
            await WriteAsync(a, DcsRecord.Initialize, earlier.SystemIdentifier);
            await WriteAsync(a, DcsRecord.Deposed, DeposedRecord.Write([earlier]));
            await WriteAsync(b, DcsRecord.Challenge, "b");
            Assert.True(await takeover.RefreshAsync(Deadline, Cancellation));
            var basis = GetLatest(b);
            if (changed is { } record)
            {
                await WriteAsync(a, record, """{"leader":"a"}""");
                await takeover.RefreshAsync(Deadline, Cancellation);
            }

            var result = await takeover.TakeOverAsync(basis, Deadline, Cancellation);

            var isDeposed = changed is null;
            Assert.Equal(isDeposed ? LeaseOutcome.Held : LeaseOutcome.NotHeld, result.Outcome);
            var after = await ReadFreshAsync(a);
            Assert.Equal(isDeposed, after.FindMember(new("a")) is null);
            Assert.Equal(
                isDeposed ? WriteOutcome.Conflict : WriteOutcome.Written,
                await WriteWhileLeadingAsync(a, "a", after.Sync.Version)
            );

            // The record outlasts the successor's lock.
            await b.ReleaseAsync(Deadline, Cancellation);
            var latest = new DeposedPrimary(new("a"), new(3), earlier.SystemIdentifier, Successor: new("b"));
            DeposedPrimary[] expected = isDeposed ? [earlier, latest] : [earlier];
            Assert.Equal(expected, (await ReadFreshAsync(a)).Deposed.ToArray());
        });

    [Fact]
    public Task ReturnsEmptyCluster_BeforeFirstWrite() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            var reading = Assert.IsType<DcsReading.Available>(await a.ReadAsync(Deadline, Cancellation));
            Assert.True(reading.Cluster.IsUnlocked);
            Assert.Null(reading.Cluster.Initialize);
            Assert.Null(reading.Cluster.Config);
            Assert.Null(reading.Cluster.History);
            Assert.Null(reading.Cluster.Failsafe);
            Assert.Empty(reading.Cluster.Members);
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task ResumesWatch_AfterException(bool isCancellation) =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            var b = StartAgent("b");
            await b.ReadAsync(Deadline, Cancellation);

            // The second agent makes no calls, so only its watch runs this handler.
            var thrown = 0;
            b.Changed += _ =>
            {
                Interlocked.Increment(ref thrown);
                throw isCancellation ? new OperationCanceledException() : new InvalidOperationException();
            };
            foreach (var config in new[] { """{"ttl":40}""", """{"ttl":50}""", """{"ttl":60}""" })
            {
                await a.WriteAsync(DcsRecord.Config, config, expected: null, Deadline, Cancellation);
                await WaitForStateAsync(b, state => state.Config?.Json == config);
            }

            Assert.True(thrown >= 2);
        });

    [Fact]
    public Task DoesNotWrite_WhenWriteAuthorityHasEnded() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            await a.AcquireAsync(null, Deadline, Cancellation);
            var deadline = new WriteAuthority.None().FenceAt;
            var outcome = await a.WriteIfLeaderAsync(DcsRecord.Config, "{}", DcsVersion.Absent, deadline, Cancellation);
            Assert.Equal(WriteOutcome.Unknown, outcome);
            Assert.Null((await ReadFreshAsync(a)).Config);
        });

    [Fact]
    public Task GrantsLockToExactlyOneCandidate() =>
        TestAsync(async () =>
        {
            var agents = Enumerable.Range(0, 5).Select(i => StartAgent($"n{i}")).ToArray();
            var results = await Task.WhenAll(agents.Select(agent => agent.AcquireAsync(null, Deadline, Cancellation)));
            Assert.Equal(1, results.Count(result => result.Outcome == LeaseOutcome.Held));
            Assert.Equal(4, results.Count(result => result.Outcome == LeaseOutcome.NotHeld));
        });

    [Fact]
    public Task CountsLeaseFromSendTimeOfRequest() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            var before = Instant.Now(Clock);
            var held = await a.AcquireAsync(null, Deadline, Cancellation);
            Assert.Equal(LeaseOutcome.Held, held.Outcome);
            Assert.True(held.SentAt >= before);
            Assert.True(held.SentAt <= Instant.Now(Clock));
            Assert.Equal(a.LeaseTerms.GetGuarantee(TimeSpan.FromSeconds(30)), held.GuaranteedFor);
            Assert.NotEqual(LeaseId.None, held.LeaseId);
        });

    [Fact]
    public Task RenewsLease_WhenLockIsHeld() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            var held = await a.AcquireAsync(null, Deadline, Cancellation);
            var renewed = await a.RenewAsync(mayCreate: false, Deadline, Cancellation);
            Assert.Equal(LeaseOutcome.Held, renewed.Outcome);
            Assert.True(renewed.SentAt > held.SentAt);
            Assert.Equal(held.LeaseId, renewed.LeaseId);
        });

    [Fact]
    public Task DoesNotRenew_WhenAnotherNodeHoldsLock() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            var b = StartAgent("b");
            await a.AcquireAsync(null, Deadline, Cancellation);
            Assert.Equal(LeaseOutcome.NotHeld, (await b.RenewAsync(mayCreate: true, Deadline, Cancellation)).Outcome);
            Assert.Equal(LeaseOutcome.Held, (await a.RenewAsync(mayCreate: false, Deadline, Cancellation)).Outcome);
        });

    [Fact]
    public Task CreatesMissingKeyOnRenewal_OnlyWhenAllowed() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            Assert.Equal(LeaseOutcome.NotHeld, (await a.RenewAsync(mayCreate: false, Deadline, Cancellation)).Outcome);
            Assert.Equal(LeaseOutcome.Held, (await a.RenewAsync(mayCreate: true, Deadline, Cancellation)).Outcome);
            Assert.Equal(new NodeName("a"), (await ReadFreshAsync(a)).LeaderName);
        });

    [Fact]
    public Task LetsAnotherNodeAcquire_AfterRelease() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            var b = StartAgent("b");
            await a.AcquireAsync(null, Deadline, Cancellation);
            Assert.Equal(WriteOutcome.Written, await a.ReleaseAsync(Deadline, Cancellation));
            Assert.Equal(LeaseOutcome.Held, (await b.AcquireAsync(null, Deadline, Cancellation)).Outcome);
            Assert.Equal(WriteOutcome.Conflict, await a.ReleaseAsync(Deadline, Cancellation));
            Assert.Equal(new NodeName("b"), (await ReadFreshAsync(a)).LeaderName);
        });

    [Fact]
    public Task AcquiresLockUnconditionally_AfterBootstrap() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            var b = StartAgent("b");
            await b.AcquireAsync(null, Deadline, Cancellation);
            Assert.Equal(LeaseOutcome.Held, (await a.ForceAcquireAsync(Deadline, Cancellation)).Outcome);
            Assert.Equal(LeaseOutcome.NotHeld, (await b.RenewAsync(mayCreate: false, Deadline, Cancellation)).Outcome);
        });

    [Fact]
    public Task MovesLeaderKeyToNewLease_AfterAgentRestart() =>
        TestAsync(async () =>
        {
            var before = StartAgent("a");
            var old = await before.AcquireAsync(null, Deadline, Cancellation);
            var after = StartAgent("a");
            var moved = await after.RenewAsync(mayCreate: false, Deadline, Cancellation);
            Assert.Equal(LeaseOutcome.Held, moved.Outcome);
            Assert.NotEqual(old.LeaseId, moved.LeaseId);
            Assert.Equal(moved.LeaseId, (await ReadFreshAsync(after)).Leader!.LeaseId);
        });

    [Fact]
    public Task DoesNotTakeLockBack_FromAgentWithSameName() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            var sameName = StartAgent("a");
            Assert.Equal(LeaseOutcome.Held, (await a.AcquireAsync(null, Deadline, Cancellation)).Outcome);
            Assert.Equal(
                LeaseOutcome.Held,
                (await sameName.RenewAsync(mayCreate: false, Deadline, Cancellation)).Outcome
            );
            Assert.Equal(LeaseOutcome.NotHeld, (await a.RenewAsync(mayCreate: false, Deadline, Cancellation)).Outcome);
            Assert.Equal(LeaseOutcome.NotHeld, (await a.RenewAsync(mayCreate: true, Deadline, Cancellation)).Outcome);
            Assert.Equal(
                LeaseOutcome.Held,
                (await sameName.RenewAsync(mayCreate: false, Deadline, Cancellation)).Outcome
            );
        });

    [Fact]
    public Task AttachesMemberKeysToLeases() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            var b = StartAgent("b");
            Assert.Equal(WriteOutcome.Written, await a.WriteMemberAsync(MemberJson, Deadline, Cancellation));
            Assert.Equal(WriteOutcome.Written, await b.WriteMemberAsync(MemberJson, Deadline, Cancellation));
            var members = (await ReadFreshAsync(a)).Members;
            Assert.Equal(["a", "b"], members.Select(member => member.Name.Value));
            Assert.All(members, member => Assert.NotEqual(LeaseId.None, member.LeaseId));
            Assert.All(members, member => Assert.Equal(PostgresState.Running, member.State));
        });

    [Fact]
    public Task SkipsMemberWrite_WhenUnchanged() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            await a.ReadAsync(Deadline, Cancellation);
            await a.WriteMemberAsync(MemberJson, Deadline, Cancellation);
            var first = (await ReadFreshAsync(a)).Members[0].KeyVersion;
            Assert.Equal(WriteOutcome.Written, await a.WriteMemberAsync(MemberJson, Deadline, Cancellation));
            Assert.Equal(first, (await ReadFreshAsync(a)).Members[0].KeyVersion);
        });

    /// <param name="areRegistered">On etcd, a registered member claims the bootstrap with another request.</param>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task CreatesKeyOnlyOnce(bool areRegistered) =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            var b = StartAgent("b");
            if (areRegistered)
            {
                await a.WriteMemberAsync(MemberJson, Deadline, Cancellation);
                await b.WriteMemberAsync(MemberJson, Deadline, Cancellation);
            }

            Assert.Equal(WriteOutcome.Written, await a.CreateAsync(DcsRecord.Initialize, "", Deadline, Cancellation));
            Assert.Equal(WriteOutcome.Conflict, await b.CreateAsync(DcsRecord.Initialize, "", Deadline, Cancellation));
            Assert.Equal("", (await ReadFreshAsync(b)).Initialize);
        });

    [Fact]
    public Task Writes_OnlyWhenVersionMatches() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            Assert.Equal(
                WriteOutcome.Written,
                await WriteAsync(a, DcsRecord.Config, """{"ttl":30}""", DcsVersion.Absent)
            );
            var version = (await ReadFreshAsync(a)).Config!.Version;
            Assert.Equal(WriteOutcome.Written, await WriteAsync(a, DcsRecord.Config, """{"ttl":20}""", version));
            Assert.Equal(WriteOutcome.Conflict, await WriteAsync(a, DcsRecord.Config, """{"ttl":25}""", version));
            Assert.Equal(
                WriteOutcome.Conflict,
                await WriteAsync(a, DcsRecord.Config, """{"ttl":25}""", DcsVersion.Absent)
            );
            Assert.Equal("""{"ttl":20}""", (await ReadFreshAsync(a)).Config!.Json);
        });

    [Fact]
    public Task Deletes_OnlyWhenVersionMatches() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            await WriteAsync(a, DcsRecord.Sync, """{"leader":"a","quorum":0,"sync_standby":null}""");
            var version = (await ReadFreshAsync(a)).Sync.Version;
            Assert.Equal(
                WriteOutcome.Conflict,
                await a.WriteAsync(DcsRecord.Sync, value: null, new(version.ToNumber() + 1), Deadline, Cancellation)
            );
            Assert.Equal(
                WriteOutcome.Written,
                await a.WriteAsync(DcsRecord.Sync, value: null, version, Deadline, Cancellation)
            );
            Assert.False((await ReadFreshAsync(a)).Sync.IsActive);
        });

    [Fact]
    public Task AcceptsLeaderWrite_OnlyFromLockHolder() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            var b = StartAgent("b");
            Assert.Equal(WriteOutcome.Conflict, await WriteWhileLeadingAsync(a, "a"));
            await a.AcquireAsync(null, Deadline, Cancellation);
            Assert.Equal(WriteOutcome.Conflict, await WriteWhileLeadingAsync(b, "b"));
            Assert.Equal(WriteOutcome.Written, await WriteWhileLeadingAsync(a, "a"));
            Assert.Equal(WriteOutcome.Conflict, await WriteWhileLeadingAsync(a, "a", expected: DcsVersion.Absent));
            await a.RenewAsync(mayCreate: false, Deadline, Cancellation);
            Assert.Equal(
                WriteOutcome.Written,
                await WriteWhileLeadingAsync(a, "a", (await ReadFreshAsync(a)).Sync.Version)
            );

            await a.ReleaseAsync(Deadline, Cancellation);
            await b.AcquireAsync(null, Deadline, Cancellation);
            var written = (await ReadFreshAsync(a)).Sync;
            Assert.Equal(WriteOutcome.Conflict, await WriteWhileLeadingAsync(a, "a", written.Version));
            Assert.Equal(written.Version, (await ReadFreshAsync(a)).Sync.Version);
            Assert.Equal(
                WriteOutcome.Written,
                await b.WriteIfLeaderAsync(DcsRecord.Sync, null, written.Version, Deadline, Cancellation)
            );
            Assert.False((await ReadFreshAsync(a)).Sync.IsActive);
        });

    [Fact]
    public Task RefusesLeaderWrite_WhenLockWasLostUnnoticed() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            var b = StartAgent("b");
            await a.AcquireAsync(null, Deadline, Cancellation);
            await b.ForceAcquireAsync(Deadline, Cancellation);
            Assert.Equal(WriteOutcome.Conflict, await WriteWhileLeadingAsync(a, "a"));
            Assert.Equal(WriteOutcome.Written, await WriteWhileLeadingAsync(b, "b"));
            Assert.Equal(new NodeName("b"), (await ReadFreshAsync(a)).Sync.Leader);
        });

    [Theory]
    [InlineData(DcsRecord.Failover, """{"leader":"a","member":"b"}""", DcsChange.Failover)]
    [InlineData(DcsRecord.Config, """{"ttl":30}""", DcsChange.Config)]
    [InlineData(DcsRecord.Status, """{"optime":67108960}""", DcsChange.Status)]
    public Task NotifiesOtherNodesOfWrites(DcsRecord record, string value, DcsChange expected) =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            var b = StartAgent("b");
            await b.ReadAsync(Deadline, Cancellation);
            var notified = WaitForChangeAsync(b, expected);
            await WriteAsync(a, record, value);
            await notified.WaitAsync(TimeSpan.FromSeconds(10), Clock, Cancellation);
        });

    [Fact]
    public Task NotifiesOtherNodesOfLeaderChanges() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            var b = StartAgent("b");
            await b.ReadAsync(Deadline, Cancellation);
            var acquired = WaitForChangeAsync(b, DcsChange.Leader);
            await a.AcquireAsync(null, Deadline, Cancellation);
            await acquired.WaitAsync(TimeSpan.FromSeconds(10), Clock, Cancellation);
            Assert.Equal(new NodeName("a"), GetLatest(b).LeaderName);
            var released = WaitForChangeAsync(b, DcsChange.Leader);
            await a.ReleaseAsync(Deadline, Cancellation);
            await released.WaitAsync(TimeSpan.FromSeconds(10), Clock, Cancellation);
            Assert.True(GetLatest(b).IsUnlocked);
        });

    [Fact]
    public Task ShowsOwnWrite_BeforeWatchEventArrives() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            await a.ReadAsync(Deadline, Cancellation);
            for (var i = 1; i <= 100; i++)
            {
                await WriteAsync(a, DcsRecord.Status, $$"""{"optime":{{i}}}""");
                Assert.Equal(new Lsn((ulong)i), GetLatest(a).Status.Optime);
            }

            var held = await a.AcquireAsync(null, Deadline, Cancellation);
            Assert.Equal(held.LeaseId, GetLatest(a).Leader!.LeaseId);
            await a.ReleaseAsync(Deadline, Cancellation);
            Assert.True(GetLatest(a).IsUnlocked);
        });

    [Fact]
    public Task DoesNotNotifyNodeOfItsOwnWrites() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            var b = StartAgent("b");
            await a.ReadAsync(Deadline, Cancellation);
            var woken = WaitForChangeAsync(a, DcsChange.Members | DcsChange.Status);
            for (var i = 0; i < 50; i++)
            {
                await a.WriteMemberAsync($$"""{"state":"running","xlog_location":{{i}}}""", Deadline, Cancellation);
                await WriteAsync(a, DcsRecord.Status, $$"""{"optime":{{i}}}""");
            }

            // Changes reach the cache in order, so this notification follows those of all writes above.
            var request = WaitForChangeAsync(a, DcsChange.Failover);
            await WriteAsync(b, DcsRecord.Failover, """{"member":"b"}""");
            await request.WaitAsync(TimeSpan.FromSeconds(10), Clock, Cancellation);
            Assert.False(woken.IsCompleted);
        });

    [Theory]
    [InlineData(true, LockEndCause.Released)]
    [InlineData(false, LockEndCause.Unknown)]
    public Task ReportsRelease_OnlyWhenLeaseIsKnownToExist(bool hasMemberKey, LockEndCause expected) =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            var b = StartAgent("b");
            if (hasMemberKey)
            {
                await a.WriteMemberAsync(MemberJson, Deadline, Cancellation);
            }

            var held = await a.AcquireAsync(null, Deadline, Cancellation);
            Assert.Null((await WaitForStateAsync(b, state => !state.IsUnlocked)).VanishedLock);
            await a.ReleaseAsync(Deadline, Cancellation);
            var vanished = (await WaitForStateAsync(b, state => state.IsUnlocked)).VanishedLock;
            Assert.Equal(
                (held.LeaseId, expected, hasMemberKey),
                (vanished!.Key.LeaseId, vanished.Cause, vanished.IsLeaseAlive)
            );
        });

    /// <summary>One test covers everything that needs an expiry, because a lease lasts up to 20 seconds.</summary>
    [Fact]
    public Task KeepsLockForGuaranteedTimeAndThenExpiresIt() =>
        TestAsync(async () =>
        {
            var a = StartWithShortLease("a");
            var b = StartAgent("b");
            await a.WriteMemberAsync(MemberJson, Deadline, Cancellation);
            var held = await a.AcquireAsync(null, Deadline, Cancellation);
            Assert.Equal(a.LeaseTerms.GetGuarantee(ShortTtl), held.GuaranteedFor);
            await WaitForStateAsync(b, state => !state.IsUnlocked);
            await WaitUntilAsync(async () =>
            {
                await b.RenewSessionAsync(Deadline, Cancellation);
                Assert.False(await b.IsBeingRenewedAsync(held.LeaseId, Deadline, Cancellation));
                return b.Latest is DcsReading.Available { Cluster.IsUnlocked: true };
            });
            Assert.True(Instant.Now(Clock) >= held.SentAt + held.GuaranteedFor);
            var expired = GetLatest(b);
            Assert.Equal(
                (LockEndCause.Expired, false),
                (expired.VanishedLock!.Cause, expired.VanishedLock.IsLeaseAlive)
            );
            Assert.Empty(expired.Members);

            // On Kubernetes, each process measures the expiry itself.
            await WaitForStateAsync(a, state => state.IsUnlocked);
            Assert.Equal(WriteOutcome.Conflict, await WriteWhileLeadingAsync(a, "a"));
            var lost = await a.RenewAsync(mayCreate: false, Deadline, Cancellation);
            Assert.Equal((LeaseOutcome.NotHeld, true), (lost.Outcome, lost.IsFree));
            Assert.Equal(LeaseOutcome.Held, (await b.AcquireAsync(null, Deadline, Cancellation)).Outcome);
            Assert.Equal(WriteOutcome.Written, await a.WriteMemberAsync(MemberJson, Deadline, Cancellation));
            Assert.NotEqual(held.LeaseId, Assert.Single((await ReadFreshAsync(b)).Members).LeaseId);
        });

    [Fact]
    [Slow]
    public Task DetectsThatAnotherProcessRenewsItsLease() =>
        TestAsync(async () =>
        {
            Assert.SkipUnless(IsKeyValueStore, "The record of a ready Pod is not renewed.");
            var a = StartWithShortLease("a");
            var sameName = StartAgent("a");
            await a.WriteMemberAsync(MemberJson, Deadline, Cancellation);
            var lease = Assert.Single((await ReadFreshAsync(a)).Members).LeaseId;
            await WaitUntilAsync(async () =>
            {
                await a.RenewSessionAsync(Deadline, Cancellation);
                return await sameName.IsBeingRenewedAsync(lease, Deadline, Cancellation);
            });
            Assert.Equal(lease, Assert.Single((await ReadFreshAsync(a)).Members).LeaseId);
        });

    [Fact]
    public Task MovesLeaderKeyToNewLease_WhenTtlChanges() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            await a.AcquireAsync(null, Deadline, Cancellation);
            var before = (await ReadFreshAsync(a)).Leader!;
            var ttl = TimeSpan.FromSeconds(45);
            a.Configure(ttl, TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(10));
            var renewed = await a.RenewAsync(mayCreate: false, Deadline, Cancellation);
            var after = (await ReadFreshAsync(a)).Leader!;
            Assert.Equal(a.LeaseTerms.GetGuarantee(ttl), renewed.GuaranteedFor);
            Assert.Equal((renewed.LeaseId, before.FirstVersion), (after.LeaseId, after.FirstVersion));
            Assert.Equal(IsKeyValueStore, before.LeaseId != after.LeaseId);
            Assert.Equal(WriteOutcome.Written, await WriteWhileLeadingAsync(a, "a"));
        });

    [Fact]
    public Task Reclaims_OnlyWhenLeaderKeyHasExpectedVersion() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            var b = StartAgent("b");
            await b.AcquireAsync(null, Deadline, Cancellation);
            Assert.Equal(
                LeaseOutcome.NotHeld,
                (await a.ReclaimAsync(DcsVersion.Absent, Deadline, Cancellation)).Outcome
            );
            var version = (await ReadFreshAsync(a)).Leader!.Version;
            Assert.Equal(LeaseOutcome.Held, (await a.ReclaimAsync(version, Deadline, Cancellation)).Outcome);
            Assert.Equal(LeaseOutcome.NotHeld, (await b.ReclaimAsync(version, Deadline, Cancellation)).Outcome);
            Assert.Equal(new NodeName("a"), (await ReadFreshAsync(b)).LeaderName);
        });

    [Fact]
    public Task WritesNoKeyWithItsName_WhileNameIsUnverified() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            a.IsNameUnverified = true;
            Assert.Equal(WriteOutcome.Unknown, await a.WriteMemberAsync(MemberJson, Deadline, Cancellation));
            Assert.Equal(LeaseOutcome.Unknown, (await a.AcquireAsync(null, Deadline, Cancellation)).Outcome);
            Assert.True(await ReadFreshAsync(a) is { IsUnlocked: true, Members.IsEmpty: true });
            a.InheritLeases([]);
            Assert.Equal(LeaseOutcome.Held, (await a.AcquireAsync(null, Deadline, Cancellation)).Outcome);
        });

    [Fact]
    public Task TakesOverMemberKeyAndReportsLease_AfterAgentRestart() =>
        TestAsync(async () =>
        {
            var before = StartAgent("a");
            var after = StartAgent("a");
            await before.WriteMemberAsync(MemberJson, Deadline, Cancellation);
            var inherited = Assert.Single((await ReadFreshAsync(after)).Members).LeaseId;
            var reported = LeaseId.None;
            after.WritingMemberKey += lease => reported = lease;
            after.InheritLeases([inherited]);
            Assert.Equal(WriteOutcome.Written, await after.WriteMemberAsync(MemberJson, Deadline, Cancellation));
            Assert.NotEqual(inherited, reported);
            Assert.Equal(reported, Assert.Single((await ReadFreshAsync(after)).Members).LeaseId);
        });

    /// <summary>The repair after a rollback rewrites keys, and recognizes its success by their versions.</summary>
    [Fact]
    public Task AdvancesVersionAndMark_WhenValueIsUnchanged() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            await WriteAsync(a, DcsRecord.Config, """{"ttl":30}""");
            var first = await ReadFreshAsync(a);
            await WriteAsync(a, DcsRecord.Config, """{"ttl":30}""", first.ConfigVersion);
            var second = await ReadFreshAsync(a);
            Assert.True(first.ConfigVersion.IsOlderThan(second.ConfigVersion));
            Assert.Equal(
                (first.Mark with { Version = second.ConfigVersion }, first.Epoch),
                (second.Mark, second.Epoch)
            );
        });

    [Fact]
    public Task PreservesNamesAndValuesThatNeedEscaping() =>
        TestAsync(async () =>
        {
            var name = IsKeyValueStore ? "nöde+1%41?x#y" : "a";
            const string Config = """{"note":"größer \" & + %20"}""";
            var a = StartAgent(name);
            await a.WriteMemberAsync(MemberJson, Deadline, Cancellation);
            await a.AcquireAsync(null, Deadline, Cancellation);
            await WriteAsync(a, DcsRecord.Config, Config);
            var state = await ReadFreshAsync(a);
            Assert.Equal(
                (name, name, Config),
                (state.LeaderName.Value, Assert.Single(state.Members).Name.Value, state.Config?.Json)
            );
        });

    [Fact]
    public Task ChecksAccessWithoutChangingLock() =>
        TestAsync(async () =>
        {
            var a = StartAgent("a");
            var b = StartAgent("b");
            await a.AcquireAsync(null, Deadline, Cancellation);
            var before = (await ReadFreshAsync(a)).Leader;
            Assert.Null(await b.FindAccessProblemAsync(TimeSpan.FromSeconds(10), Cancellation));
            Assert.Equal(before, (await ReadFreshAsync(a)).Leader);
            Assert.Null(b.ConfigurationError);
        });

    /// <summary>
    /// Starts the DCS client of the agent with the given name, with the default timing settings. The base class
    /// disposes the client.
    /// </summary>
    protected abstract IAgentDcs Start(string name);

    /// <summary>Runs a test. The simulator overrides this to run the test in simulated time.</summary>
    protected virtual Task RunAsync(Func<Task> test) => test();

    protected Task TestAsync(Func<Task> test) =>
        RunAsync(async () =>
        {
            try
            {
                await test();
            }
            finally
            {
                foreach (var agent in _agents)
                {
                    await agent.DisposeAsync();
                }
            }
        });

    protected Task<WriteOutcome> WriteAsync(IDcs dcs, DcsRecord record, string value, DcsVersion? expected = null) =>
        dcs.WriteAsync(record, value, expected, Deadline, Cancellation);

    protected async Task<WriteOutcome> WriteWhileLeadingAsync(IDcs dcs, string leader)
    {
        var cached = Assert.IsType<DcsReading.Available>(await dcs.ReadAsync(Deadline, Cancellation));
        return await WriteWhileLeadingAsync(dcs, leader, cached.Cluster.Sync.Version);
    }

    private Task<WriteOutcome> WriteWhileLeadingAsync(IDcs dcs, string leader, DcsVersion expected) =>
        dcs.WriteIfLeaderAsync(
            DcsRecord.Sync,
            SyncRecord.Write(new(leader), quorum: 0, []),
            expected,
            Deadline,
            Cancellation
        );

    protected async Task<ClusterState> ReadFreshAsync(IDcsRecords dcs) =>
        Assert.IsType<DcsReading.Available>(await dcs.ReadFreshAsync(Deadline, Cancellation)).Cluster;

    protected IAgentDcs StartWithShortLease(string name)
    {
        var agent = StartAgent(name);
        agent.Configure(ShortTtl, TimeSpan.FromSeconds(1), ServerTimeout ?? TimeSpan.FromSeconds(2));
        return agent;
    }

    protected async Task<ClusterState> WaitForStateAsync(IDcs dcs, Func<ClusterState, bool> isExpected)
    {
        ClusterState? state = null;
        await WaitUntilAsync(() =>
        {
            state = (dcs.Latest as DcsReading.Available)?.Cluster;
            return Task.FromResult(state is not null && isExpected(state));
        });
        return state!;
    }

    /// <summary>Polls on <see cref="Clock"/>, so that it also works in simulated time.</summary>
    protected async Task WaitUntilAsync(Func<Task<bool>> condition)
    {
        var deadline = Instant.Now(Clock) + TimeSpan.FromSeconds(60);
        while (!await condition())
        {
            Assert.True(Instant.Now(Clock) < deadline, "The condition is still false after 60 s.");
            await Task.Delay(TimeSpan.FromMilliseconds(100), Clock, Cancellation);
        }
    }

    private static ClusterState GetLatest(IDcs dcs) => Assert.IsType<DcsReading.Available>(dcs.Latest).Cluster;

    private static Task WaitForChangeAsync(IDcs dcs, DcsChange expected)
    {
        // On an event loop, continuations must stay on the loop thread. Without an event loop, the test must not
        // continue on the thread that raises the event.
        var notified =
            SynchronizationContext.Current is LoopContext
                ? new TaskCompletionSource()
                : new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        dcs.Changed += change =>
        {
            if ((change & expected) != 0)
            {
                notified.TrySetResult();
            }
        };
        return notified.Task;
    }

    protected IAgentDcs StartAgent(string name)
    {
        var agent = Start(name);
        _agents.Add(agent);
        return agent;
    }
}
