using HaAgent.Core.Effects;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Pump;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Core.Tests.Loop;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Core.Tests.Jobs;

/// <summary>Whatever was decided, and whoever decided it.</summary>
public class A_job_of_a_standby_cluster
{
    public static TheoryData<JobSpec> ThatMakeWritable =>
        [
            new JobSpec.Promote(new(2), Instant.Never),
            new JobSpec.StartPrimary(Instant.Never, TimeSpan.Zero, "restart"),
            new JobSpec.Bootstrap(),
        ];

    [Theory]
    [MemberData(nameof(ThatMakeWritable))]
    public void Never_makes_a_server_that_accepts_writes(JobSpec job) // S1
    {
        using var time = new VirtualTime();
        var server = new RunningPrimary(time); // it fails whoever asks it for more than a look
        var settings = new FixedSettings(HaSettings.Default with { Standby = new("10.9.9.9:5432", null) });
        using var runner = new JobRunner(
            server,
            new ScriptsThatListen(),
            settings,
            new GuardThatRemembers(null),
            new Background(new WakeUp(), new(time, NullLogger.Instance)),
            time,
            NullLogger.Instance
        )
        {
            Order = () => new GuardOrder.Disarm(),
        };
        JobResult? ended = null;
        runner.Ended += (_, result, _) => ended = result;

        time.Run(TimeSpan.FromSeconds(1), () => runner.Start(job));

        Assert.Contains("standby_cluster is set", JobSteps.Describe(ended!), StringComparison.Ordinal);
    }
}
