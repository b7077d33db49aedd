using System.Globalization;
using HaAgent.Bench;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

// How heavy the agent is at rest, and how fast it answers, beside Patroni: a table on the terminal, and in artifacts/.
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
    var repository = AgentBinaries.RepositoryFolder ?? throw new InvalidOperationException("Not run from a checkout.");
    using var folder = TempFolder.Create("patroni");
    var (patroni, missing) = options.OursAlone
        ? (null, "Patroni is left out, as asked.")
        : await Patroni.UnpackAsync(folder, repository).WaitAsync(stop);
    var version = (await Command.RunAsync(AgentBinaries.Agent, ["--version"], TimeSpan.FromMinutes(1)))
        .OrThrow()
        .Out.Trim();
    Console.WriteLine($"Starting three nodes of {version}.");
    await using var ours = await Contender.StartAsync(version, agent: null, AgentBinaries.Ctl, stop);
    Console.WriteLine(patroni is null ? missing : $"Starting three nodes of {patroni.Name}.");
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
    Console.WriteLine($"\nThe same as Markdown: {Path.GetRelativePath(repository, file)}");
    return 0;
});
