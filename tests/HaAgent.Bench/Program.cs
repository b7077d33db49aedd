using System.Globalization;
using HaAgent.Bench;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

// Compares the idle resource usage and the response times of HaAgent and Patroni. The result table is printed and also
// saved in artifacts/.
if (BenchmarkOptions.Parse(args) is not { } options)
{
    Console.Error.WriteLine(BenchmarkOptions.Usage);
    return 2;
}

if (options.BinDirectory is { } binDirectory)
{
    Environment.SetEnvironmentVariable("HAAGENT_BIN", Path.Combine(binDirectory, "haagent"));
    Environment.SetEnvironmentVariable("HAAGENTCTL_BIN", Path.Combine(binDirectory, "haagentctl"));
}

return await ConsoleRunner.RunAsync(async cancellationToken =>
{
    var repository = AgentBinaries.RepositoryDirectory
        ?? throw new InvalidOperationException("The benchmark must be run from a checkout of the repository.");
    using var directory = TempDirectory.Create("patroni");
    var (patroni, skipMessage) = options.SkipPatroni
        ? (null, "Skipping Patroni because of --ours.")
        : await PatroniInstallation.UnpackAsync(directory, repository).WaitAsync(cancellationToken);
    var version = (await CommandRunner.RunAsync(AgentBinaries.Agent, ["--version"], TimeSpan.FromMinutes(1)))
        .EnsureSuccess()
        .Out.Trim();
    Console.WriteLine($"Starting a three-node cluster with {version}.");
    await using var haAgent = await BenchmarkCluster.StartAsync(
        version,
        agent: null,
        AgentBinaries.Ctl,
        cancellationToken
    );
    Console.WriteLine(patroni is null ? skipMessage : $"Starting a three-node cluster with {patroni.Name}.");
    await using var other = patroni is null
        ? null
        : await BenchmarkCluster.StartAsync(patroni.Name, patroni.Agent, patroni.Ctl, cancellationToken);

    var notes = await new FootprintBenchmark(
        other is null ? [haAgent] : [haAgent, other],
        cancellationToken
    ).MeasureAsync(options.IdleTime);
    var table = new ComparisonTable(haAgent, other);
    Console.WriteLine($"\n{table.ToPlainText()}\n\n{string.Join('\n', notes)}");
    var file = Path.Combine(
        repository,
        "artifacts",
        string.Create(CultureInfo.InvariantCulture, $"footprint-{DateTime.UtcNow:yyyyMMdd-HHmmss}.md")
    );
    Directory.CreateDirectory(Path.GetDirectoryName(file)!);
    await File.WriteAllTextAsync(
        file,
        $"{table.ToMarkdown()}\n\n{string.Concat(notes.Select(note => $"- {note}\n"))}",
        cancellationToken
    );
    Console.WriteLine($"\nSaved as Markdown: {Path.GetRelativePath(repository, file)}");
    return 0;
});
