using System.Collections.Immutable;
using HaAgent.Testing;

namespace HaAgent.Hosting.Tests.Scripts;

/// <summary>
/// Builds shell commands that record their progress in a journal file, and that can block until the test releases them.
/// </summary>
internal sealed class TestScripts : IDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(20);

    private readonly TempDirectory _directory = TempDirectory.Create("script");

    public IReadOnlyList<string> Lines => File.Exists(Journal) ? File.ReadAllLines(Journal) : [];

    private string Journal => _directory.GetFilePath("journal");

    public void Dispose() => _directory.Dispose();

    /// <summary>
    /// Returns a command that writes "NAME begins", waits for <see cref="Unblock"/>, and writes "NAME ends".
    /// </summary>
    public ImmutableArray<string> BlockingCommand(string name) =>
        ShellCommand(
            $"echo '{name} begins' >> '{Journal}'; while [ ! -e '{GetUnblockPath(name)}' ]; do sleep 0.01; done; echo '{name} ends' >> '{Journal}'"
        );

    /// <summary>Returns a command that writes one line to the journal.</summary>
    public ImmutableArray<string> WriteLineCommand(string line) => ShellCommand($"echo \"{line}\" >> '{Journal}'");

    public static ImmutableArray<string> ShellCommand(string script) => ["/bin/sh", "-c", script];

    public void Unblock(string name) => File.WriteAllText(GetUnblockPath(name), "");

    public Task<TimeSpan> WaitForLineAsync(string line) =>
        Eventually.HoldsAsync(
            $"a script wrote: {line}",
            WaitTimeout,
            () => Lines.Contains(line),
            TestContext.Current.CancellationToken
        );

    public static Task<TimeSpan> WaitForExitAsync(string pid) =>
        Eventually.HoldsAsync(
            $"process {pid} is gone, and reaped",
            WaitTimeout,
            () => !Directory.Exists($"/proc/{pid}"),
            TestContext.Current.CancellationToken
        );

    private string GetUnblockPath(string name) => _directory.GetFilePath($"gate {name}");
}
