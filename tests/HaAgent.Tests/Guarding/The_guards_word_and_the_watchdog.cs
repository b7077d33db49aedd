using HaAgent.Configuration.Local;
using HaAgent.Core.Model;
using HaAgent.Guarding;
using HaAgent.Runtime;
using HaAgent.Testing;
using HaAgent.Tests.Given;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Tests.Guarding;

/// <summary>The watchdog device is armed and disarmed together with the deadline record of the lease guard.</summary>
public sealed class The_guards_word_and_the_watchdog : IDisposable
{
    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    private readonly TempFolder _folder = TempFolder.Create("deadline");
    private readonly WatchdogDouble _device = new();

    private static Instant Now => Instant.Now(BoottimeTimeProvider.Instance);

    public void Dispose()
    {
        _device.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task Are_set_and_ended_together()
    {
        using var guard = Open();
        Assert.True(guard.TryArm(Now + Ttl - TimeSpan.FromSeconds(1), Now + Ttl, leaseId: 7));
        Assert.True(guard.Latest.IsHostWatched);
        Assert.StartsWith("Ctimeout=1", _device.Told(), StringComparison.Ordinal);
        await IsToldAsync("Ctimeout=1"); // The keepalive thread shortens the timeout.

        Assert.True(guard.TryDisarm(onlyIfNothingRuns: false));
        await IsToldAsync("V");
    }

    [Fact]
    public async Task That_a_killed_agent_has_left_are_both_ended_when_its_server_is_gone()
    {
        using (var killed = Open())
        {
            Assert.True(killed.TryArm(Now + Ttl, Now + Ttl, leaseId: 7));
        }

        Assert.DoesNotContain("V", _device.Told(), StringComparison.Ordinal);
        using var next = Open();
        next.TryDisarm(onlyIfNothingRuns: true);
        await IsToldAsync("V");
    }

    private Task IsToldAsync(string word) =>
        Eventually.HoldsAsync($"the device receives {word}", Patience, () =>
            _device.Told().Contains(word, StringComparison.Ordinal)
        );

    private LeaseGuard Open()
    {
        var file = _folder.File("haagent.yml");
        File.WriteAllText(
            file,
            $$"""
            scope: demo
            name: a
            etcd3: {hosts: "127.0.0.1:2379"}
            restapi: {listen: "127.0.0.1:8008"}
            postgresql: {listen: "127.0.0.1:5432", data_dir: {{_folder.Path}}/data}
            haagent: {guard: off}
            watchdog: {mode: required, device: {{_device.Path}}, driver: testing}
            """
        );
        var environment = new Dictionary<string, string> { ["HAAGENT_RUN_DIR"] = _folder.Path };
        return LeaseGuard.Open(
            AgentOptions.Load(LocalConfiguration.Load(file, environment), environment),
            () => Ttl,
            BoottimeTimeProvider.Instance,
            NullLogger.Instance
        );
    }
}
