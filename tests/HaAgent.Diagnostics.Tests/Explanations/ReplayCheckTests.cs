using System.Collections.Immutable;
using HaAgent.Core.State.Election;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Tests.Explanations;

public class ReplayCheckTests
{
    [Theory]
    [InlineData(0x400010, 0x400010, 0x400010, null)]
    [InlineData(0x400010, 0x400008, 0x400008, "b has received WAL only up to 0/400008, and the primary is at 0/400010")]
    [InlineData(0x400010, 0x400010, 0x400008, "b has replayed WAL only up to 0/400008 of 0/400010")]
    [InlineData(0x400000, 0x400000, 0x3FFF00, null)] // The primary has flushed only a part of its last record.
    [InlineData(0x400000, 0x400000, 0x100008, "b has replayed WAL only up to 0/100008 of 0/400000")]
    public async Task RequiresReceiptAndReplay(uint target, uint received, uint replayed, string? cause) =>
        Assert.Equal(cause, await CheckAsync(target, Standby(received, replayed)));

    [Fact]
    public async Task WaitsForCandidateThatCatchesUp() =>
        Assert.Null(await CheckAsync(24, Standby(8, 8), Standby(32, 24)));

    [Fact]
    public async Task NamesPausedReplay_EvenIfPrimaryIsIdle() =>
        Assert.Contains(
            "is paused",
            await CheckAsync(24, Standby(24, 24) with { ReplayPaused = true }),
            StringComparison.Ordinal
        );

    private static PeerResponse.Answered Standby(uint received, uint replayed) =>
        new(
            InRecovery: true,
            new Lsn(received),
            new Timeline(1),
            Tags.None,
            WatchdogFailed: false,
            PostgresState.Running
        )
        {
            Replayed = new Lsn(replayed),
        };

    private static async Task<string?> CheckAsync(uint target, params PeerResponse[] responses)
    {
        var clock = new PollClock();
        var lagging = await ReplayCheck.FindLaggingAsync(new Lsn(target), Poll, clock, CancellationToken.None);
        return lagging.SingleOrDefault()?.Cause.Split(';')[0];

        Task<ImmutableArray<PeerReading>> Poll()
        {
            var response = responses[Math.Min(clock.Polls++, responses.Length - 1)];
            return Task.FromResult<ImmutableArray<PeerReading>>([new(new("b"), Instant.Now(clock), response)]);
        }
    }

    /// <summary>Advances by three seconds with each poll.</summary>
    private sealed class PollClock : TimeProvider
    {
        public int Polls { get; set; }

        public override long GetTimestamp() => Polls * 3 * TimestampFrequency;
    }
}
