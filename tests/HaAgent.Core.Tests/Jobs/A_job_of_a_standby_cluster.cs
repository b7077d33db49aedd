using HaAgent.Core.Effects;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Pump;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Core.Tests.Loop;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Core.Tests.Jobs;

/// <summary>The job runner keeps a standby cluster read-only, whatever the rules decide.</summary>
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
    public void Never_makes_a_server_that_accepts_writes(JobSpec job)
    {
        using var time = new VirtualTime();
        var server = new RunningPrimary(time); // throws if it is promoted or initialized
        var settings = new FixedSettings(HaSettings.Default with { Standby = new("10.9.9.9:5432", null) });
        var wake = new WakeUp();
        var node = new LiveNode(new(VirtualNode.Self, "demo", "", "", ProxyUrl: null), wake);
        var background = new Background(wake, new FaultBarrier(time, NullLogger.Instance));
        var loop = new LoopServices(node, background, time, NullLogger.Instance);
        using var runner = new JobRunner(
            server,
            new ScriptsThatListen(),
            settings,
            new GuardThatRemembers(predecessor: null),
            loop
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
