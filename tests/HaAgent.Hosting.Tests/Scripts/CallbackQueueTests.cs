using System.Collections.Immutable;
using HaAgent.Hosting.Scripts;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Shared.Agents;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace HaAgent.Hosting.Tests.Scripts;

public sealed class CallbackQueueTests : IDisposable
{
    private static readonly TimeSpan LongTimeout = TimeSpan.FromMinutes(1);

    private readonly TestScripts _scripts = new();
    private readonly CallbackQueue _queue = new(TimeProvider.System, NullLogger.Instance);

    public void Dispose() => _scripts.Dispose();

    [Fact]
    public async Task RunsCallbacksInOrderWithoutKillingThem()
    {
        Enqueue(CallbackKind.OnStart, PostgresRole.Replica, _scripts.BlockingCommand("start"));
        Enqueue(CallbackKind.OnRoleChange, PostgresRole.Primary, _scripts.BlockingCommand("change"));
        await _scripts.WaitForLineAsync("start begins");
        _scripts.Unblock("change");
        _scripts.Unblock("start");
        await _queue.DrainAsync(LongTimeout);
        Assert.Equal(["start begins", "start ends", "change begins", "change ends"], _scripts.Lines);
    }

    [Fact]
    public async Task RunsNextCallback_WhenPreviousOneTimesOut()
    {
        var timeout = TimeSpan.FromSeconds(1);
        var clock = new HeldTimeoutClock(timeout);
        var queue = new CallbackQueue(clock, NullLogger.Instance);
        var change = _scripts.WriteLineCommand("change");
        queue.Enqueue(new(CallbackKind.OnStart, PostgresRole.Replica), _scripts.BlockingCommand("start"), timeout);
        queue.Enqueue(new(CallbackKind.OnRoleChange, PostgresRole.Primary), change, LongTimeout);
        await _scripts.WaitForLineAsync("start begins");
        await clock.ExpireAsync();
        await queue.DrainAsync(LongTimeout);
        Assert.Equal(["start begins", "change"], _scripts.Lines);
    }

    [Fact]
    public async Task RunsOnReloadLast_AndNeverLetsItBlockOtherCallbacks()
    {
        Enqueue(CallbackKind.OnReload, PostgresRole.Replica, _scripts.BlockingCommand("reload"));
        await _scripts.WaitForLineAsync("reload begins");
        Enqueue(CallbackKind.OnRoleChange, PostgresRole.Primary, _scripts.BlockingCommand("change"));
        await _scripts.WaitForLineAsync("change begins"); // Runs concurrently with on_reload.

        Enqueue(CallbackKind.OnReload, PostgresRole.Primary, _scripts.WriteLineCommand("second reload"));
        Enqueue(CallbackKind.OnStart, PostgresRole.Primary, _scripts.WriteLineCommand("start"));
        _scripts.Unblock("reload");
        await _scripts.WaitForLineAsync("reload ends");
        _scripts.Unblock("change");
        await _scripts.WaitForLineAsync("second reload");
        Assert.Equal(
            ["reload begins", "change begins", "reload ends", "change ends", "start", "second reload"],
            _scripts.Lines
        );
    }

    /// <summary>
    /// A script that acts on the outdated role could wrongly acquire or release a virtual IP address.
    /// </summary>
    [Theory]
    [InlineData(PostgresRole.Primary, CallbackKind.OnStop, PostgresRole.Primary)]
    [InlineData(PostgresRole.Primary, CallbackKind.OnRoleChange, PostgresRole.Replica)]
    [InlineData(PostgresRole.Replica, CallbackKind.OnRoleChange, PostgresRole.Primary)]
    public async Task DropsPendingOnReload_WhenRoleChanges(PostgresRole role, CallbackKind kind, PostgresRole next)
    {
        Enqueue(CallbackKind.OnStart, PostgresRole.Replica, _scripts.BlockingCommand("start"));
        await _scripts.WaitForLineAsync("start begins");
        Enqueue(CallbackKind.OnReload, role, _scripts.WriteLineCommand("old reload"));
        Enqueue(kind, next, _scripts.WriteLineCommand("state change"));
        _scripts.Unblock("start");
        await _scripts.WaitForLineAsync("state change");
        Enqueue(CallbackKind.OnReload, next, _scripts.WriteLineCommand("new reload"));
        await _scripts.WaitForLineAsync("new reload");
        Assert.Equal(["start begins", "start ends", "state change", "new reload"], _scripts.Lines);
    }

    [Fact]
    public async Task WaitsForExit_WhenCallbackCannotBeKilled()
    {
        var clock = new FakeTimeProvider();
        var queue = new CallbackQueue(clock, NullLogger.Instance, kill: _ => { });
        queue.Enqueue(
            new(CallbackKind.OnStart, PostgresRole.Primary),
            _scripts.BlockingCommand("start"),
            TimeSpan.FromSeconds(1)
        );
        await _scripts.WaitForLineAsync("start begins");
        queue.Enqueue(
            new(CallbackKind.OnStop, PostgresRole.Primary),
            _scripts.WriteLineCommand("stop"),
            TimeSpan.FromHours(1)
        );

        // Wait longer than the runner waits for its previous run to exit. The runner sets its timers on other threads,
        // so the clock advances in steps.
        for (var second = 0; second < 30; second++)
        {
            clock.Advance(TimeSpan.FromSeconds(1));
            await Task.Delay(TimeSpan.FromMilliseconds(10), TestContext.Current.CancellationToken);
        }

        _scripts.Unblock("start");
        await _scripts.WaitForLineAsync("stop");
        Assert.Equal(["start begins", "start ends", "stop"], _scripts.Lines);
    }

    /// <summary>A script must not acquire a virtual IP address because of an outdated event.</summary>
    [Fact]
    public async Task DropsPrimaryCallbacks_WhenNodeIsNoLongerPrimary()
    {
        Enqueue(CallbackKind.OnStart, PostgresRole.Replica, _scripts.BlockingCommand("start"));
        Enqueue(CallbackKind.OnRoleChange, PostgresRole.Primary, _scripts.WriteLineCommand("primary"));
        Enqueue(CallbackKind.OnStop, PostgresRole.Primary, _scripts.WriteLineCommand("stop"));
        Enqueue(CallbackKind.OnRoleChange, PostgresRole.Replica, []); // No script is configured for this event.
        Enqueue(CallbackKind.OnRoleChange, PostgresRole.Primary, _scripts.WriteLineCommand("primary again"));
        _scripts.Unblock("start");
        await _queue.DrainAsync(LongTimeout);
        Assert.Equal(["start begins", "start ends", "stop", "primary again"], _scripts.Lines);
    }

    [Fact]
    public async Task DiscardsPendingCallbacks_WhenDrainTimesOut()
    {
        Enqueue(CallbackKind.OnStop, PostgresRole.Replica, _scripts.BlockingCommand("stop"));
        Enqueue(CallbackKind.OnStart, PostgresRole.Replica, _scripts.WriteLineCommand("never"));
        await _scripts.WaitForLineAsync("stop begins");
        await _queue.DrainAsync(TimeSpan.FromMilliseconds(1));
        _scripts.Unblock("stop");
        await _queue.DrainAsync(LongTimeout);
        Assert.Equal(["stop begins", "stop ends"], _scripts.Lines);
    }

    private void Enqueue(
        CallbackKind kind,
        PostgresRole role,
        ImmutableArray<string> command,
        TimeSpan? timeout = null
    ) => _queue.Enqueue(new(kind, role), command, timeout ?? LongTimeout);
}
