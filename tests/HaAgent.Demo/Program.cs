using HaAgent.Demo;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

// A cluster of three on one machine, to look at or to watch failing over. Exit code 0: everything shown did hold.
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
        $"Three empty directories became a cluster in {TimeProvider.System.GetElapsedTime(began).TotalSeconds:0.0} s.\n"
    );
    await Showcase.DescribeAsync(cluster);
    if (args is ["--failover"])
    {
        return await new FailoverScene(cluster).PlayAsync(stop) ? 0 : 1;
    }

    Console.WriteLine("Ctrl-C ends it and leaves nothing running.");
    await Task.Delay(Timeout.Infinite, stop).ContinueWith(_ => { }, TaskScheduler.Default);
    return 0;
});
