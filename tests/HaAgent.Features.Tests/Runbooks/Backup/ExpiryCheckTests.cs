using HaAgent.Features.Runbooks.Backup;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Operations;
using HaAgent.Shared.Agents;
using HaAgent.Shared.Servers;

namespace HaAgent.Features.Tests.Runbooks.Backup;

[Slow]
public class ExpiryCheckTests
{
    private static CancellationToken Cancellation => TestServer.Cancellation;

    [Fact]
    public async Task ReportsARetentionOfOne_ButNotAFirstBackup()
    {
        await using var sample = await SampleRepository.StartAsync("repo1-retention-full=1");
        await sample.Tool.CreateAsync(BackupType.Full, mayExpire: true, Cancellation);
        await sample.Tool.CreateAsync(BackupType.Incr, mayExpire: true, Cancellation);
        Assert.Empty(await FindAsync(sample, OperationRecords.None));

        await sample.Tool.CreateAsync(BackupType.Full, mayExpire: true, Cancellation);

        Assert.Equal("retention_low", Assert.Single(await FindAsync(sample, OperationRecords.None)).Id);
    }

    [Fact]
    public async Task ReportsAForgottenInspection_AfterADayOrTwoFullBackups()
    {
        await using var sample = await SampleRepository.StartAsync();
        var recent = InspectedSince(DateTimeOffset.UtcNow.AddMinutes(-1));
        await sample.BackUpAsync(BackupType.Full);
        Assert.Empty(await FindAsync(sample, recent));

        var old = InspectedSince(DateTimeOffset.UtcNow.AddDays(-2));
        Assert.Equal("expiry_held", Assert.Single(await FindAsync(sample, old)).Id);
        await sample.BackUpAsync(BackupType.Full);
        Assert.Equal("expiry_held", Assert.Single(await FindAsync(sample, recent)).Id);

        static OperationRecords InspectedSince(DateTimeOffset time) =>
            OperationRecords.None with
            {
                Runbook = new(new(new(OperationKind.Restore), time, [], []) { State = OperationState.Waiting }),
            };
    }

    [Fact]
    public async Task EndsAHold_BeforeTheRepositoryIsNearlyFull()
    {
        await using var sample = await SampleRepository.StartAsync();
        await sample.BackUpAsync(BackupType.Full);
        var backups = await sample.Tool.ListAsync(Cancellation);
        var volume = Assert.Single(await RepositoryVolume.FindAllAsync(sample.Tool, backups, Cancellation))!;
        Assert.Equal(sample.Root, volume.Path);
        var wal = volume.RecentWal.Sum(file => file.Length);
        Assert.NotEqual(0, wal);

        var limit = 2 * volume.BackupBytes + (volume.BackupBytes / 10) + wal;
        Assert.True(RepositoryVolume.HaveRoomForHold([WithFree(limit)]));
        Assert.False(RepositoryVolume.HaveRoomForHold([WithFree(limit - 1)]));
        Assert.Empty(ExpiryCheck.Describe([WithFree(limit - 1)]));
        var finding = Assert.Single(ExpiryCheck.Describe([WithFree(volume.BackupBytes)]));
        Assert.Equal(("repository_full", Severity.Warning), (finding.Id, finding.Severity));

        RepositoryVolume WithFree(long bytes) => volume with { FreeBytes = bytes, TotalBytes = 0 };
    }

    private static async Task<List<Finding>> FindAsync(SampleRepository sample, OperationRecords records)
    {
        var clock = TimeProvider.System;
        var check = new ExpiryCheck(new(sample.Primary.Server.Storage, clock), clock);
        var backups = await sample.Tool.ListAsync(Cancellation);
        return await check.FindAsync(sample.Tool, backups, records, new(NodeStatusBuilder.Primary(clock), null!));
    }
}
