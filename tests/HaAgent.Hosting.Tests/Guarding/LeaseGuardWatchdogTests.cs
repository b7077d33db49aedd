using HaAgent.Configuration.Local;
using HaAgent.Hosting.AgentProcess;
using HaAgent.Hosting.Guarding;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Registration;
using HaAgent.Shared.Agents;
using HaAgent.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Hosting.Tests.Guarding;

/// <summary>
/// The agent arms the lease guard, a helper process that fences PostgreSQL, by writing a deadline record. The watchdog
/// device must be armed and disarmed together with that record.
/// </summary>
public sealed class LeaseGuardWatchdogTests : IDisposable
{
    /// <summary>The timeout of the device starts at 194 s, so its first digit is 1 even after a stall.</summary>
    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(200);
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(20);

    private readonly TempDirectory _directory = TempDirectory.Create("deadline");
    private readonly FakeWatchdogDevice _device = new();

    private static Instant Now => Instant.Now(BoottimeTimeProvider.Instance);

    public void Dispose()
    {
        _device.Dispose();
        _directory.Dispose();
    }

    [Fact]
    public async Task ArmsAndDisarmsDeviceWithGuard()
    {
        using var guard = Open();
        Assert.True(guard.TryArm(Now + Ttl - TimeSpan.FromSeconds(1), Now + Ttl, LeaseId.FromNumber(7)));
        Assert.True(guard.Latest.IsWatchdogActive);
        Assert.StartsWith("Ctimeout=1", _device.ReadCommands(), StringComparison.Ordinal);
        await WaitForCommandAsync("Ctimeout=1"); // The keepalive thread shortens the timeout.

        Assert.True(guard.TryDisarm(requireNoServerProcesses: false));
        await WaitForCommandAsync("V");
    }

    [Fact]
    public async Task DisarmsDevice_WhenPreviousAgentAndItsServerAreGone()
    {
        using (var killed = Open())
        {
            Assert.True(killed.TryArm(Now + Ttl, Now + Ttl, LeaseId.FromNumber(7)));
        }

        Assert.DoesNotContain("V", _device.ReadCommands(), StringComparison.Ordinal);
        using var next = Open();
        next.TryDisarm(requireNoServerProcesses: true);
        await WaitForCommandAsync("V");
    }

    private Task WaitForCommandAsync(string command) =>
        Eventually.HoldsAsync($"the device receives {command}", WaitTimeout, () =>
            _device.ReadCommands().Contains(command, StringComparison.Ordinal)
        );

    private LeaseGuard Open()
    {
        var file = _directory.GetFilePath("haagent.yml");
        File.WriteAllText(
            file,
            $$"""
            scope: demo
            name: a
            etcd3: {hosts: "127.0.0.1:2379"}
            restapi: {listen: "127.0.0.1:8008"}
            postgresql: {listen: "127.0.0.1:5432", data_dir: {{_directory.Path}}/data}
            haagent: {guard: off}
            watchdog: {mode: required, device: {{_device.Path}}, driver: testing}
            """
        );
        var environment = new Dictionary<string, string> { ["HAAGENT_RUN_DIR"] = _directory.Path };
        return LeaseGuard.Open(
            LocalConfiguration.Load(file, environment, AgentSchema.Local).Root,
            _directory.Path,
            () => Ttl,
            BoottimeTimeProvider.Instance,
            NullLogger.Instance
        );
    }
}
