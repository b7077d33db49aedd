using HaAgent.Demo;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

// Runs a three-node cluster on this machine, either to explore it or to demonstrate a failover. The exit code is 1 if
// the failover loses rows or times out.
if (args is not ([] or ["--failover"]))
{
    Console.Error.WriteLine("Usage: demo [--failover]");
    return 2;
}

return await Interactive.RunAsync(async stop =>
{
    Console.WriteLine("Starting etcd, three agents with PostgreSQL, and HAProxy ...");
    var began = TimeProvider.System.GetTimestamp();
    await using var cluster = await TestCluster.StartAsync(Showcase.Options, stop);
    Console.WriteLine(
        $"The cluster was bootstrapped in {TimeProvider.System.GetElapsedTime(began).TotalSeconds:0.0} s.\n"
    );
    await Showcase.DescribeAsync(cluster);
    if (args is ["--failover"])
    {
        return await new FailoverScene(cluster).PlayAsync(stop) ? 0 : 1;
    }

    Console.WriteLine("Press Ctrl-C to stop the cluster and all of its processes.");
    await Task.Delay(Timeout.Infinite, stop).ContinueWith(_ => { }, TaskScheduler.Default);
    return 0;
});
