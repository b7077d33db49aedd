using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace HaAgent.Testing.Versions;

/// <summary>Compares the stable formats with their samples in <c>tests/Formats/VERSION</c>.</summary>
/// <remarks>
/// A sample is a set of facts: the fields of a <c>.json</c> file, or the lines of any other file. A test fails if the
/// code no longer produces one of them. Exact snapshots would be regenerated for every addition, and a removal would
/// then be overlooked. The samples of a released version never change: <c>tests/Formats/VERSION.sha256</c> has their
/// checksums.
/// </remarks>
public static class RecordedFormats
{
    /// <summary>If this variable names a version, the tests first write the samples of that version.</summary>
    private const string RecordVariable = "HAAGENT_RECORD_FORMATS";

    private const string RecordCommand = $"{RecordVariable}=VERSION dotnet test --filter RecordedSampleTests";

    private const string ChecksumExtension = ".sha256";

    private static readonly JsonSerializerOptions Layout = new()
    {
        WriteIndented = true,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private static string Root => Checkout.GetPath("tests/Formats");

    /// <summary>Throws unless <paramref name="facts"/> include each line of the sample of each version.</summary>
    public static void AssertOffered(string name, IEnumerable<string> facts) =>
        AssertWritten(name, string.Concat(facts.Distinct().Order(StringComparer.Ordinal).Select(fact => fact + "\n")));

    /// <summary>Throws unless <paramref name="text"/> has each fact of the sample of each version.</summary>
    /// <param name="name">The path of the sample in the directory of a version.</param>
    /// <param name="text">What the current code writes for the input from which the sample was recorded.</param>
    public static void AssertWritten(string name, string text)
    {
        if (Environment.GetEnvironmentVariable(RecordVariable) is { Length: > 0 } version)
        {
            Record(version, name, text);
        }

        FindSamples(name).ForEach(file => Compare(file, text, "no longer produces"));
    }

    /// <summary>Writes a sample.</summary>
    /// <exception cref="InvalidOperationException">The version has been released.</exception>
    public static void Record(string version, string name, string text)
    {
        var directory = Path.GetFullPath(Path.TrimEndingDirectorySeparator(version), Root);
        if (File.Exists(directory + ChecksumExtension))
        {
            throw new InvalidOperationException($"Version {version} has been released. Record the next version.");
        }

        var file = Path.Join(directory, name);
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        File.WriteAllText(file, IsJson(name) ? JsonNode.Parse(text)!.ToJsonString(Layout) + "\n" : text);
    }

    /// <summary>Returns the text of a sample in each version that has it.</summary>
    public static List<string> ReadSamples(string name) => FindSamples(name).ConvertAll(File.ReadAllText);

    /// <summary>
    /// Checks a record that versions exchange. It must still be written as recorded, and each sample must be read
    /// without loss, even if a later version has added a field to it.
    /// </summary>
    /// <param name="allowsNewFields">False for a JSON object whose keys are data, such as member names.</param>
    public static void AssertStored<T>(
        string name,
        T value,
        Func<T, string> write,
        Func<string, T?> read,
        bool allowsNewFields = true
    )
    {
        AssertWritten(name, write(value));
        foreach (var file in FindSamples(name))
        {
            var sample = File.ReadAllText(file);
            Compare(file, Rewrite(sample), "no longer reads");
            if (!IsJson(name) && Rewrite(sample) != sample)
            {
                throw new InvalidDataException($"The code no longer writes {name} byte for byte as it was recorded.");
            }

            if (allowsNewFields && IsJson(name) && JsonNode.Parse(sample) is JsonObject extended)
            {
                extended["added_later"] = 1;
                Compare(file, Rewrite(extended.ToJsonString()), "cannot read, beside an unknown field,");
            }
        }

        string Rewrite(string text) => read(text) is { } parsed ? write(parsed) : "null";
    }

    /// <summary>Returns the facts of <paramref name="sample"/> that <paramref name="text"/> lacks.</summary>
    public static IEnumerable<string> FindMissing(string name, string sample, string text) =>
        IsJson(name)
            ? JsonFacts.OfDocument(JsonNode.Parse(sample)).Except(JsonFacts.OfDocument(JsonNode.Parse(text)))
            : sample.Split('\n', StringSplitOptions.RemoveEmptyEntries).Except(text.Split('\n'));

    private static bool IsJson(string name) => Path.GetExtension(name) == ".json";

    private static List<string> FindSamples(string name)
    {
        var files = Directory.GetDirectories(Root).Select(version => Path.Join(version, name)).Where(File.Exists);
        return files.ToList() is [_, ..] found
            ? found
            : throw new FileNotFoundException($"No version has the sample {name}. Record it: {RecordCommand}");
    }

    private static void Compare(string file, string text, string fault)
    {
        if (FindMissing(file, File.ReadAllText(file), text).ToList() is [_, ..] missing)
        {
            throw new InvalidDataException(
                $"""
                The code {fault} these parts of {Path.GetRelativePath(Checkout.RootDirectory!, file)}:
                  {string.Join("\n  ", missing)}
                If the change is intended and that version has not been released, record it again: {RecordCommand}
                For a released version, docs/reference/versions.md promises these parts, so restore them.
                """
            );
        }
    }
}
