using System.Text.Json;
using System.Text.Json.Serialization;
using HaAgent.Build.Common;

namespace HaAgent.Build.Testing;

/// <summary>Saves the outcomes of each suite, test class or mutant that passes, so that a run can be resumed.</summary>
/// <param name="root">The directory that gets one subdirectory for each name.</param>
/// <param name="resumes">Whether the saved outcomes of an earlier run are used.</param>
internal sealed class SavedResults(string root, bool resumes)
{
    public string GetDirectory(string name) => Path.Join(root, name);

    /// <summary>Runs tests, unless this run resumes one in which they have passed.</summary>
    /// <param name="name">A relative path that identifies the tests.</param>
    /// <param name="selection">
    /// The filters and settings of the tests. A result on etcd, for example, does not count for Consul.
    /// </param>
    /// <param name="run">Runs the tests. Its argument is an empty directory for their logs.</param>
    public async Task<TestOutcome[]> RunUnlessPassedAsync(
        string name,
        string selection,
        Func<string, Task<TestOutcome[]>> run
    )
    {
        var directory = GetDirectory(name);
        var file = Path.Join(directory, "passed.json");
        if (resumes && Read(file) is { } saved && saved.Selection == selection)
        {
            return [.. saved.Outcomes.Select(outcome => outcome with { IsFromEarlierRun = true })];
        }

        Paths.DeleteDirectory(directory);
        Directory.CreateDirectory(directory);
        var outcomes = await run(directory);

        // A skipped test runs again, because the server that it lacked may be available by then.
        if (outcomes.All(outcome => outcome.Verdict == TestVerdict.Passed))
        {
            var json = JsonSerializer.Serialize(new PassedRun(selection, outcomes), PassedRunJson.Default.PassedRun);
            File.WriteAllText(file + ".new", json);
            File.Move(file + ".new", file);
        }

        return outcomes;
    }

    /// <summary>Deletes the results of an earlier run below a name, unless this run resumes it.</summary>
    public void DiscardUnlessResumed(string name)
    {
        if (!resumes)
        {
            Paths.DeleteDirectory(GetDirectory(name));
        }
    }

    private static PassedRun? Read(string file) =>
        File.Exists(file) ? JsonSerializer.Deserialize(File.ReadAllText(file), PassedRunJson.Default.PassedRun) : null;
}

internal sealed record PassedRun(string Selection, TestOutcome[] Outcomes);

[JsonSerializable(typeof(PassedRun))]
internal sealed partial class PassedRunJson : JsonSerializerContext;
