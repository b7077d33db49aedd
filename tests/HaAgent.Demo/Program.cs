using HaAgent.Demo;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Processes;

// Runs a three-node cluster on this machine, either to explore it or to demonstrate a failover. The exit code is 1 if
// the failover loses rows or times out.
var runsFailover = args.Contains("--failover");
TestDcsKind? selectedDcs = args.Where(argument => argument != "--failover").ToArray() switch
{
    [] => TestDcsKind.Etcd,
    ["--dcs", var name] => TestDcs.Parse(name),
    _ => null,
};
if (selectedDcs is not { } dcs)
{
    Console.Error.WriteLine("Usage: demo [--failover] [--dcs etcd|consul]");
    return 2;
}

return await ConsoleRunner.RunAsync(async cancellationToken =>
{
    Console.WriteLine($"Starting {dcs.GetName()}, three agents with PostgreSQL, and HAProxy ...");
    var started = TimeProvider.System.GetTimestamp();
    await using var cluster = await TestCluster.StartAsync(DemoCluster.CreateOptions(dcs), cancellationToken);
    Console.WriteLine(
        $"The cluster was bootstrapped in {TimeProvider.System.GetElapsedTime(started).TotalSeconds:0.0} s.\n"
    );
    await DemoCluster.PrintUsageAsync(cluster);
    if (runsFailover)
    {
        return await new FailoverDemo(cluster).RunAsync(cancellationToken) ? 0 : 1;
    }

    Console.WriteLine("Press Ctrl-C to stop the cluster and all of its processes.");
    await Task.Delay(Timeout.Infinite, cancellationToken).ContinueWith(_ => { }, TaskScheduler.Default);
    return 0;
});
