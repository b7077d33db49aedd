using System.Collections.Immutable;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;
using HaAgent.Scripts;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Tests.Scripts;

public sealed class Callbacks : IDisposable
{
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(1);

    private readonly ScriptFolder _folder = new();
    private readonly CallbackQueue _queue = new(TimeProvider.System, NullLogger.Instance);

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Are_told_in_their_order_and_none_is_killed_for_the_next()
    {
        Tell(CallbackKind.OnStart, PostgresRole.Replica, _folder.Gated("start"));
        Tell(CallbackKind.OnRoleChange, PostgresRole.Primary, _folder.Gated("change"));
        await _folder.HasAsync("start begins");
        _folder.Open("change");
        _folder.Open("start");
        await _queue.EndAsync(Long);
        Assert.Equal(["start begins", "start ends", "change begins", "change ends"], _folder.Lines);
    }

    [Fact]
    public async Task That_hang_hold_up_the_next_for_their_time_and_no_longer()
    {
        Tell(CallbackKind.OnStart, PostgresRole.Replica, _folder.Gated("start"), TimeSpan.FromSeconds(1));
        Tell(CallbackKind.OnRoleChange, PostgresRole.Primary, _folder.Writing("change"));
        await _queue.EndAsync(Long);
        Assert.Equal(["start begins", "change"], _folder.Lines);
    }

    [Fact]
    public async Task Of_a_reload_come_after_all_that_waits_and_hold_up_nothing()
    {
        Tell(CallbackKind.OnReload, PostgresRole.Replica, _folder.Gated("reload"));
        await _folder.HasAsync("reload begins");
        Tell(CallbackKind.OnRoleChange, PostgresRole.Primary, _folder.Gated("change"));
        await _folder.HasAsync("change begins"); // It runs concurrently with on_reload.

        Tell(CallbackKind.OnReload, PostgresRole.Primary, _folder.Writing("second reload"));
        Tell(CallbackKind.OnStart, PostgresRole.Primary, _folder.Writing("start"));
        _folder.Open("reload");
        await _folder.HasAsync("reload ends");
        _folder.Open("change");
        await _folder.HasAsync("second reload");
        Assert.Equal(
            ["reload begins", "change begins", "reload ends", "change ends", "start", "second reload"],
            _folder.Lines
        );
    }

    /// <summary>
    /// A script that acts on the outdated role could wrongly acquire or release a virtual IP address.
    /// </summary>
    [Theory]
    [InlineData(PostgresRole.Primary, CallbackKind.OnStop, PostgresRole.Primary)]
    [InlineData(PostgresRole.Primary, CallbackKind.OnRoleChange, PostgresRole.Replica)]
    [InlineData(PostgresRole.Replica, CallbackKind.OnRoleChange, PostgresRole.Primary)]
    public async Task Of_a_reload_are_dropped_when_the_role_they_name_is_over(
        PostgresRole role,
        CallbackKind kind,
        PostgresRole next
    )
    {
        Tell(CallbackKind.OnStart, PostgresRole.Replica, _folder.Gated("start"));
        await _folder.HasAsync("start begins");
        Tell(CallbackKind.OnReload, role, _folder.Writing("old reload"));
        Tell(kind, next, _folder.Writing("state change"));
        _folder.Open("start");
        await _folder.HasAsync("state change");
        Tell(CallbackKind.OnReload, next, _folder.Writing("new reload"));
        await _folder.HasAsync("new reload");
        Assert.Equal(["start begins", "start ends", "state change", "new reload"], _folder.Lines);
    }

    [Fact]
    public async Task Behind_one_that_cannot_be_killed_wait_for_its_end()
    {
        var clock = new FastClock();
        var queue = new CallbackQueue(clock, NullLogger.Instance, kill: _ => { });
        queue.Tell(new(CallbackKind.OnStart, PostgresRole.Primary), _folder.Gated("start"), TimeSpan.FromSeconds(1));
        await _folder.HasAsync("start begins");
        queue.Tell(new(CallbackKind.OnStop, PostgresRole.Primary), _folder.Writing("stop"), TimeSpan.FromHours(1));

        // Wait longer than the runner waits for its previous run to exit.
        await Task.Delay(TimeSpan.FromSeconds(30), clock, TestContext.Current.CancellationToken);
        _folder.Open("start");
        await _folder.HasAsync("stop");
        Assert.Equal(["start begins", "start ends", "stop"], _folder.Lines);
    }

    /// <summary>A script must not acquire a virtual IP address because of an outdated event.</summary>
    [Fact]
    public async Task That_tell_of_a_primary_are_dropped_when_its_end_waits_behind_them()
    {
        Tell(CallbackKind.OnStart, PostgresRole.Replica, _folder.Gated("start"));
        Tell(CallbackKind.OnRoleChange, PostgresRole.Primary, _folder.Writing("primary"));
        Tell(CallbackKind.OnStop, PostgresRole.Primary, _folder.Writing("stop"));
        Tell(CallbackKind.OnRoleChange, PostgresRole.Replica, []); // No script is configured for this event.
        Tell(CallbackKind.OnRoleChange, PostgresRole.Primary, _folder.Writing("primary again"));
        _folder.Open("start");
        await _queue.EndAsync(Long);
        Assert.Equal(["start begins", "start ends", "stop", "primary again"], _folder.Lines);
    }

    [Fact]
    public async Task Are_not_waited_for_without_end_and_what_runs_runs_on()
    {
        Tell(CallbackKind.OnStop, PostgresRole.Replica, _folder.Gated("stop"));
        Tell(CallbackKind.OnStart, PostgresRole.Replica, _folder.Writing("never"));
        await _folder.HasAsync("stop begins");
        await _queue.EndAsync(TimeSpan.FromMilliseconds(1));
        _folder.Open("stop");
        await _queue.EndAsync(Long);
        Assert.Equal(["stop begins", "stop ends"], _folder.Lines);
    }

    private void Tell(CallbackKind kind, PostgresRole role, ImmutableArray<string> command, TimeSpan? limit = null) =>
        _queue.Tell(new(kind, role), command, limit ?? Long);

    /// <summary>A clock whose timers run a hundred times faster than real time.</summary>
    private sealed class FastClock : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, dueTime > TimeSpan.Zero ? dueTime / 100 : dueTime, period);
    }
}
