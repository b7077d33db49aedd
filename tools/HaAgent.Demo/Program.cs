using HaAgent.Demo;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Processes;

// Runs a three-node cluster on this machine, to explore it or to demonstrate a failover or switchovers. The exit code
// is 1 if the failover loses rows, if a transaction fails in a switchover, or after a timeout.
const string Failover = "--failover";
const string Switchover = "--switchover";
var mode = args.FirstOrDefault(argument => argument is Failover or Switchover);
TestDcsKind? selectedDcs = args.Where(argument => argument != mode).ToArray() switch
{
    [] => TestDcsKind.Etcd,
    ["--dcs", var name] => TestDcs.Parse(name),
    _ => null,
};
if (selectedDcs is not { } dcs)
{
    Console.Error.WriteLine("Usage: demo [--failover | --switchover] [--dcs etcd|consul|zookeeper]");
    return 2;
}

return await ConsoleRunner.RunAsync(async cancellationToken =>
{
    var servers = mode == Switchover ? "PostgreSQL and PgBouncer" : "PostgreSQL";
    Console.WriteLine($"Starting {dcs.GetName()}, three agents with {servers}, and HAProxy ...");
    var started = TimeProvider.System.GetTimestamp();
    var options = DemoCluster.CreateOptions(dcs);
    if (mode == Switchover)
    {
        // The fast profile would limit a pause of the poolers to under four seconds, which a busy machine can exceed.
        options.DcsOverrides.Remove("haagent");
    }

    if (mode == Failover && FailoverDemo.ShowsEarlyTakeover(dcs))
    {
        options = DemoCluster.WithEarlyTakeover(options);
    }

    await using var cluster = await TestCluster.PrepareAsync(options);
    await using var switchover = mode == Switchover ? await SwitchoverDemo.PrepareAsync(cluster) : null;
    var failover = new FailoverDemo(cluster);
    try
    {
        await cluster.StartAgentsAsync(cancellationToken);
        if (mode == Failover)
        {
            await failover.PrepareAsync().WaitAsync(cancellationToken);
        }
    }
    catch (TimeoutException e)
    {
        throw new TimeoutException($"{e.Message}\n{cluster.FormatLogs()}", e);
    }

    Console.WriteLine(
        $"The cluster was bootstrapped in {TimeProvider.System.GetElapsedTime(started).TotalSeconds:0.0} s.\n"
    );
    await DemoCluster.PrintUsageAsync(cluster);
    if (mode is not null)
    {
        var run = switchover?.RunAsync(cancellationToken) ?? failover.RunAsync(cancellationToken);
        return await run ? 0 : 1;
    }

    Console.WriteLine("Press Ctrl-C to stop the cluster and all of its processes.");
    await Task.Delay(Timeout.Infinite, cancellationToken).ContinueWith(_ => { }, TaskScheduler.Default);
    return 0;
});
