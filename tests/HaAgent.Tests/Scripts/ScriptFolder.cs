using System.Collections.Immutable;
using HaAgent.Testing;

namespace HaAgent.Tests.Scripts;

/// <summary>
/// Builds shell commands that record their progress in a journal file, and that can block until the test releases them.
/// </summary>
internal sealed class ScriptFolder : IDisposable
{
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(20);

    private readonly TempFolder _folder = TempFolder.Create("script");

    public IReadOnlyList<string> Lines => File.Exists(Journal) ? File.ReadAllLines(Journal) : [];

    private string Journal => _folder.File("journal");

    public void Dispose() => _folder.Dispose();

    /// <summary>A command that writes "NAME begins", waits for <see cref="Open"/>, and writes "NAME ends".</summary>
    public ImmutableArray<string> Gated(string name) =>
        Shell(
            $"echo '{name} begins' >> '{Journal}'; while [ ! -e '{Gate(name)}' ]; do sleep 0.01; done; echo '{name} ends' >> '{Journal}'"
        );

    /// <summary>A command that writes one line to the journal.</summary>
    public ImmutableArray<string> Writing(string line) => Shell($"echo \"{line}\" >> '{Journal}'");

    public static ImmutableArray<string> Shell(string script) => ["/bin/sh", "-c", script];

    public void Open(string name) => File.WriteAllText(Gate(name), "");

    public Task<TimeSpan> HasAsync(string line) =>
        Eventually.HoldsAsync(
            $"a script wrote: {line}",
            Soon,
            () => Lines.Contains(line),
            TestContext.Current.CancellationToken
        );

    public static Task<TimeSpan> IsGoneAsync(string pid) =>
        Eventually.HoldsAsync(
            $"process {pid} is gone, and reaped",
            Soon,
            () => !Directory.Exists($"/proc/{pid}"),
            TestContext.Current.CancellationToken
        );

    private string Gate(string name) => _folder.File($"gate {name}");
}
