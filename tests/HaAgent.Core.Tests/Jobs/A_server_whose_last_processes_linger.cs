using HaAgent.Core.Effects;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Core.Tests.Loop;

namespace HaAgent.Core.Tests.Jobs;

/// <summary>
/// The server has written its shutdown checkpoint, but the archiver or a WAL sender keeps the postmaster running.
/// </summary>
public class A_server_whose_last_processes_linger
{
    private static readonly JobSpec.Stop Linger = new("", IsDown: true);

    [Fact]
    public async Task Is_started_again_within_seconds_when_an_operator_restarts_it()
    {
        var server = new StoppingServer(shutsDownAfter: TimeSpan.FromSeconds(1));
        Assert.IsType<JobResult.Done>(
            await Steps(server)
                .StopForRestartAsync(new(Checkpoint: true), _ => { }, (_, _) => { }, CancellationToken.None)
        );
        Assert.Equal([StopMode.Fast, StopMode.Immediate], server.Signals);
        Assert.Equal(TimeSpan.FromSeconds(6), Took(server));
    }

    [Fact]
    public async Task Is_ended_at_once_after_a_hand_over_when_nothing_changes_for_a_minute()
    {
        var server = new StoppingServer(shutsDownAfter: TimeSpan.Zero);
        Assert.IsType<JobResult.Done>(await Steps(server).StopAsync(Linger, _ => { }, CancellationToken.None));
        Assert.Equal([StopMode.Immediate], server.Signals);
        Assert.Equal(TimeSpan.FromMinutes(1), Took(server));
    }

    [Fact]
    public async Task Is_left_alone_after_a_hand_over_while_its_archiver_works_off_a_backlog()
    {
        var server = new StoppingServer(shutsDownAfter: TimeSpan.Zero);
        for (var file = 0; file < 100; file++)
        {
            server.WaitsFor.Enqueue($"archiving {file}");
        }

        await Steps(server).StopAsync(Linger, _ => { }, CancellationToken.None);
        Assert.Equal(TimeSpan.FromSeconds((101 * 10) + 60), Took(server));
    }

    private static TimeSpan Took(StoppingServer server) => Instant.Now(server) - Given.Now;

    private static JobSteps Steps(StoppingServer server) =>
        new(server, new BeforeStop(server, new ScriptsThatListen(), new FixedSettings(HaSettings.Default)), server);
}
