using HaAgent.Configuration.Local;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.ProcessOptions;
using HaAgent.Runtime.Fencing;
using HaAgent.Settings;
using HaAgent.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Tests.Settings;

/// <summary>
/// The agent checks the safety proof in docs/safety.md at startup and whenever <c>ttl</c>, <c>loop_wait</c> or
/// <c>retry_timeout</c> changes.
/// </summary>
public sealed class UnsafeTimingTests : IDisposable
{
    /// <summary>Simulates a code change that allows the agent's timers to fire 1.5 seconds late.</summary>
    private static readonly SafetyConstants WithLateAlarms = SettingsSource.DefaultConstants with
    {
        MaxTimerDelay = TimeSpan.FromSeconds(1.5),
    };

    private readonly TempDirectory _directory = TempDirectory.Create("timing");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void AllValidTimingSettingsAreSafe()
    {
        for (var ttl = 5; ttl <= 120; ttl++)
        {
            for (var retry = 1; retry <= (ttl - 1) / 2; retry++)
            {
                var timing = new Timing(
                    TimeSpan.FromSeconds(ttl),
                    TimeSpan.FromSeconds(ttl - (2 * retry)),
                    TimeSpan.FromSeconds(retry)
                );
                Assert.Null(SafetyProof.FindViolation(timing, SettingsSource.DefaultConstants));
            }
        }
    }

    [Fact]
    public void RefusesToStartAndReportsConstant_WhenTimingIsUnsafe()
    {
        var error = Assert.Throws<ConfigurationException>(() => Open("ttl: 10"));
        Assert.Contains(nameof(SafetyConstants.MaxTimerDelay), error.Message, StringComparison.Ordinal);
        Assert.Contains("ttl=10", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void KeepsPreviousSettings_WhenDcsTimingIsUnsafe()
    {
        var settings = Open("ttl: 40");
        settings.Accept(new ConfigDocument("""{"ttl":10}""", new(1)));
        Assert.Equal((TimeSpan.FromSeconds(40), null), (settings.Current.Ttl, settings.Current.ShortTiming));
        settings.Accept(new ConfigDocument("""{"ttl":60}""", new(2)));
        Assert.Equal(TimeSpan.FromSeconds(60), settings.Current.Ttl);
    }

    private SettingsSource Open(string timing)
    {
        var file = _directory.GetFilePath("haagent.yml");
        File.WriteAllText(
            file,
            $$"""
            name: a
            scope: demo
            restapi: {listen: '127.0.0.1:8008'}
            etcd3: {host: '127.0.0.1:1'}
            bootstrap:
              dcs: { {{timing}} }
            postgresql: {data_dir: /nowhere/data, listen: '127.0.0.1:5432'}
            """
        );
        var environment = new Dictionary<string, string> { ["HAAGENT_RUN_DIR"] = _directory.Path };
        return new SettingsSource(
            AgentOptions.Load(LocalConfiguration.Load(file, environment), environment),
            NullLogger.Instance,
            WithLateAlarms
        );
    }
}
