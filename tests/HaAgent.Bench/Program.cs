using System.Globalization;
using HaAgent.Bench;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

// Compares the idle resource usage and the response times of HaAgent and Patroni. The result table is printed and also
// saved in artifacts/.
if (Options.Parse(args) is not { } options)
{
    Console.Error.WriteLine(Options.Usage);
    return 2;
}

if (options.Programs is { } programs)
{
    Environment.SetEnvironmentVariable("HAAGENT_BIN", Path.Combine(programs, "haagent"));
    Environment.SetEnvironmentVariable("HAAGENTCTL_BIN", Path.Combine(programs, "haagentctl"));
}

return await Interactive.RunAsync(async stop =>
{
    var repository = AgentBinaries.RepositoryFolder
        ?? throw new InvalidOperationException("The benchmark must be run from a checkout of the repository.");
    using var folder = TempFolder.Create("patroni");
    var (patroni, missing) = options.OursAlone
        ? (null, "Skipping Patroni because of --ours.")
        : await Patroni.UnpackAsync(folder, repository).WaitAsync(stop);
    var version = (await Command.RunAsync(AgentBinaries.Agent, ["--version"], TimeSpan.FromMinutes(1)))
        .OrThrow()
        .Out.Trim();
    Console.WriteLine($"Starting a three-node cluster with {version}.");
    await using var ours = await Contender.StartAsync(version, agent: null, AgentBinaries.Ctl, stop);
    Console.WriteLine(patroni is null ? missing : $"Starting a three-node cluster with {patroni.Name}.");
    await using var other = patroni is null
        ? null
        : await Contender.StartAsync(patroni.Name, patroni.Agent, patroni.Ctl, stop);

    var remarks = await new Footprint(other is null ? [ours] : [ours, other], stop).MeasureAsync(options.Idle);
    var table = new Comparison(ours, other);
    Console.WriteLine($"\n{table.Plain()}\n\n{string.Join('\n', remarks)}");
    var file = Path.Combine(
        repository,
        "artifacts",
        string.Create(CultureInfo.InvariantCulture, $"footprint-{DateTime.UtcNow:yyyyMMdd-HHmmss}.md")
    );
    Directory.CreateDirectory(Path.GetDirectoryName(file)!);
    await File.WriteAllTextAsync(
        file,
        $"{table.Markdown()}\n\n{string.Concat(remarks.Select(remark => $"- {remark}\n"))}",
        stop
    );
    Console.WriteLine($"\nSaved as Markdown: {Path.GetRelativePath(repository, file)}");
    return 0;
});
