using System.Collections.Immutable;
using System.Net;
using HaAgent.Configuration.Options;
using HaAgent.Hosting.Logging;
using HaAgent.Shared.Agents;
using HaAgent.Testing;
using Microsoft.Extensions.Logging;

namespace HaAgent.Hosting.Tests.Logging;

public class AgentLogTests
{
    [Fact]
    public void DoesNotBlockCallers_WhenSinkBlocks()
    {
        var sink = new BlockableSink();
        using var log = sink.CreateLog(new() { MaxQueueSize = 10 });
        var logger = log.CreateLogger("HaAgent.Core");
        sink.Block();
        logger.LogInformation("0");
        sink.WaitUntilWriterBlocks();
        var slowest = TimeSpan.Zero;
        for (var i = 1; i <= 1000; i++)
        {
            var startedAt = TimeProvider.System.GetTimestamp();
            logger.LogInformation("{Number}", i);
            var elapsed = TimeProvider.System.GetElapsedTime(startedAt);
            slowest = elapsed > slowest ? elapsed : slowest;
        }

        TestContext.Current.TestOutputHelper?.WriteLine(
            $"slowest of 1000 calls with a blocked sink: {slowest.TotalMilliseconds:0.000} ms"
        );
        Assert.Equal((10, 990), (log.QueueLength, log.RecordsLost));
        Assert.False(log.Close(TimeSpan.FromMilliseconds(50)));
        sink.Unblock();
        Assert.True(log.Close(TimeSpan.FromSeconds(20)));
        Assert.Equal(12, sink.Lines.Count);
        Assert.EndsWith(
            "WARNING: QueueHandler has lost 990 log records",
            sink.Lines.ElementAt(1),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task AppliesQueueSize_OnReload()
    {
        var sink = new BlockableSink();
        using var log = sink.CreateLog(new() { MaxQueueSize = 1 });
        var logger = log.CreateLogger("HaAgent.Core");
        sink.Block();
        logger.LogInformation("0");
        sink.WaitUntilWriterBlocks();
        log.Apply(new() { MaxQueueSize = 3 });
        logger.LogInformation("dequeued, and waiting for the previous pipeline");
        await Eventually.HoldsAsync(
            "the record to be dequeued",
            TimeSpan.FromSeconds(20),
            () => log.QueueLength == 0,
            TestContext.Current.CancellationToken
        );
        for (var i = 1; i <= 5; i++)
        {
            logger.LogInformation("{Number}", i);
        }

        Assert.Equal((3, 2), (log.QueueLength, log.RecordsLost));
        sink.Unblock();
    }

    [Fact]
    public void WritesPatronisPlainFormat()
    {
        var sink = new BlockableSink();
        using var log = sink.CreateLog(new(), FakeClocks.AtLogTime());
        log.CreateLogger("HaAgent.Core").LogInformation("no action. I am ({Node})", "n1");
        log.CreateLogger("HaAgent.Core").LogDebug("not shown");
        log.CreateLogger("HaAgent.Core").LogCritical("it burns");
        log.CreateLogger("Microsoft.AspNetCore.Server.Kestrel").LogInformation("not shown");
        Assert.True(log.Close(TimeSpan.FromSeconds(20)));
        var local = FakeClocks.AtLogTime().GetUtcNow().ToLocalTime();
        Assert.Equal(
            [
                $"{local:yyyy-MM-dd HH:mm:ss},042 INFO: no action. I am (n1)",
                $"{local:yyyy-MM-dd HH:mm:ss},042 CRITICAL: it burns",
            ],
            sink.Lines
        );
    }

    [Theory]
    [InlineData("%(levelname)-8s|%(name)s|%(message)s", null, "WARNING |HaAgent.Dcs|hello")]
    [InlineData("%(levelno)05d %(msecs)03d 100%% %(message)s", null, "00030 042 100% hello")]
    [InlineData("%(asctime)s.%(msecs)d %(message)s", "%Y/%m/%d", "2026/01/31.42 hello")]
    [InlineData("%(nonsense)s", null, null)]
    [InlineData("%(message", null, null)]
    public void SupportsPythonFormatStrings(string format, string? dateFormat, string? expected)
    {
        var sink = new BlockableSink();
        using var log = sink.CreateLog(new() { Format = format, DateFormat = dateFormat }, FakeClocks.AtLogTime());
        log.CreateLogger("HaAgent.Dcs").LogWarning("hello");
        Assert.True(log.Close(TimeSpan.FromSeconds(20)));
        if (expected is not null)
        {
            Assert.Equal(expected, Assert.Single(sink.Lines));
        }
        else
        {
            Assert.Contains("log.format", sink.Lines.First(), StringComparison.Ordinal);
            Assert.EndsWith("WARNING: hello", sink.Lines.Last(), StringComparison.Ordinal);
        }
    }

    [Fact]
    public void OmitsRepeatedHeartbeats_WhenDeduplicationIsOn()
    {
        var sink = new BlockableSink();
        using var log = sink.CreateLog(new() { DeduplicateHeartbeats = true, Format = "%(message)s" });
        var heartbeat = log.CreateLogger(LoggerNames.Heartbeat);
        foreach (var line in (string[])["no action. a", "no action. a", "promoted", "no action. a"])
        {
            heartbeat.LogInformation("{Line}", line);
            log.CreateLogger("HaAgent.Core").LogInformation("same");
        }

        Assert.True(log.Close(TimeSpan.FromSeconds(20)));
        Assert.Equal(["no action. a", "same", "same", "promoted", "same", "no action. a", "same"], sink.Lines);
    }

    [Fact]
    public void OmitsLockOwnerLine_WhenNoActionFollows()
    {
        var sink = new BlockableSink();
        using var log = sink.CreateLog(new() { Format = "%(message)s" });
        var heartbeat = log.CreateLogger(LoggerNames.Heartbeat);
        foreach (
            var line in (string[])
                ["Lock owner: a; I am b", "no action. I am (b)", "Lock owner: a; I am b", "following a"]
        )
        {
            heartbeat.LogInformation("{Line}", line);
        }

        Assert.True(log.Close(TimeSpan.FromSeconds(20)));
        Assert.Equal(["no action. I am (b)", "Lock owner: a; I am b", "following a"], sink.Lines);
    }

    [Fact]
    public void AppliesLevelsPerCategory_AndFollowsReloads()
    {
        var sink = new BlockableSink();
        var options = new LogOptions
        {
            Format = "%(message)s",
            Level = LogLevel.Error,
            Loggers = ImmutableDictionary<string, LogLevel>.Empty.Add("patroni.dcs", LogLevel.Debug),
        };
        using var log = sink.CreateLog(options);
        var dcs = log.CreateLogger("HaAgent.Dcs.Etcd");
        var core = log.CreateLogger("HaAgent.Core.Loop");
        dcs.LogDebug("dcs debug");
        core.LogInformation("core info");
        log.Apply(options with { Level = LogLevel.Information });
        core.LogInformation("core info again");
        Assert.True(log.Close(TimeSpan.FromSeconds(20)));
        Assert.Equal(["dcs debug", "core info again"], sink.Lines);
    }

    [Theory]
    [InlineData("HaAgent.Postgres", LogLevel.Debug)]
    [InlineData("HaAgent.Postgres.Postmaster", LogLevel.Error)]
    [InlineData("HaAgent.PostgresTools", LogLevel.Information)]
    [InlineData("Microsoft.Hosting.Lifetime", LogLevel.Warning)]
    public void UsesLevelOfMostSpecificLogger(string category, LogLevel expected)
    {
        var levels = ImmutableDictionary<string, LogLevel>
            .Empty.Add("patroni.postgresql", LogLevel.Debug)
            .Add("patroni.postmaster", LogLevel.Error)
            .Add("kazoo", LogLevel.Critical);
        using var log = new BlockableSink().CreateLog(new() { Loggers = levels });

        Assert.Equal(expected, Enum.GetValues<LogLevel>().First(log.CreateLogger(category).IsEnabled));
    }

    [Fact]
    public void RendersParametersWithoutQuotes()
    {
        var sink = new BlockableSink();
        using var log = sink.CreateLog(new() { Format = "%(message)s" });
        log.CreateLogger("HaAgent.Core")
            .LogInformation(
                "{{{Slots}}} {Lease:x} {Seconds:0.00} {Flag} {Day} {Address}",
                "a, \"{b}\"",
                255L,
                1.5,
                true,
                DayOfWeek.Monday,
                IPAddress.Loopback
            );
        Assert.True(log.Close(TimeSpan.FromSeconds(20)));
        Assert.Equal("{a, \"{b}\"} ff 1.50 True Monday 127.0.0.1", Assert.Single(sink.Lines));
    }

    [Fact]
    public void WritesStackTraceOrExceptionMessage_AsConfigured()
    {
        foreach (var traceback in (bool[])[true, false])
        {
            var sink = new BlockableSink();
            using var log = sink.CreateLog(new() { Format = "%(message)s", TracebackAtDebugOnly = !traceback });
            log.CreateLogger("HaAgent.Core").LogError(new InvalidOperationException("boom"), "failed");
            Assert.True(log.Close(TimeSpan.FromSeconds(20)));
            Assert.Equal(
                traceback ? "failed\nSystem.InvalidOperationException: boom" : "failed, DETAIL: 'boom'",
                Assert.Single(sink.Lines)
            );
        }
    }
}
