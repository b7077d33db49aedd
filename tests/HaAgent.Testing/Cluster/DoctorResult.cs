using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using HaAgent.Testing.Processes;

namespace HaAgent.Testing.Cluster;

/// <summary>The result of <c>haagentctl doctor --format json</c>.</summary>
/// <param name="Report">The whole document.</param>
public sealed record DoctorResult(int ExitCode, JsonNode Report)
{
    /// <summary>
    /// Each cause and symptom as <c>SEVERITY ID MEMBER: CAUSE (EVIDENCE): DETAIL</c>, where <c>*</c> is the cluster.
    /// </summary>
    public IReadOnlyList<string> Problems => [.. Groups.SelectMany(GetFindings).Select(Format)];

    /// <summary>The <see cref="Problems"/> without the warnings about the setup.</summary>
    public IReadOnlyList<string> Faults =>
        [.. Groups.Where(group => !(bool)group["is_about_setup"]!).SelectMany(GetFindings).Select(Format)];

    /// <summary>The finding in the first line of the text; null if there is no problem.</summary>
    public JsonNode? FirstCause => Groups.SelectMany(GetFindings).FirstOrDefault();

    private IEnumerable<JsonNode> Groups => GetItems(Report, "problems");

    public static DoctorResult Parse(CommandResult result) =>
        result.Out.StartsWith('{')
            ? Parse(result.ExitCode, result.Out)
            : throw new InvalidOperationException($"haagentctl doctor printed no JSON: {result}");

    public static DoctorResult Parse(int exitCode, string json) => new(exitCode, JsonNode.Parse(json)!);

    /// <summary>Returns <c>yes</c>, <c>at_risk</c>, <c>no</c> or <c>unknown</c>.</summary>
    public string GetAnswer(string question) =>
        $"{GetItems(Report, "answers").Single(answer => (string?)answer["question"] == question)["answer"]}";

    public string GetReason(string question) =>
        $"{GetItems(Report, "answers").Single(answer => (string?)answer["question"] == question)["reason"]}";

    /// <summary>Returns the command of each cause and symptom.</summary>
    public IEnumerable<string> GetCommands() =>
        Groups.SelectMany(GetFindings).Select(GetCommand).Where(command => command.Length > 0);

    /// <summary>Returns the command of the first finding with this ID.</summary>
    public string GetCommand(string id) =>
        GetCommand(Groups.SelectMany(GetFindings).First(finding => (string?)finding["id"] == id));

    /// <summary>Omits the configuration file, whose path differs in each test.</summary>
    private static string GetCommand(JsonNode finding) =>
        Regex.Replace($"{finding["command"]}", @"^haagentctl -c ('[^']*'|\S+)", "haagentctl");

    public override string ToString() =>
        string.Join(
            '\n',
            Problems.Concat(
                GetItems(Report, "answers")
                    .Select(answer => $"{answer["question"]}: {answer["answer"]}: {answer["reason"]}")
            )
        );

    private static IEnumerable<JsonNode> GetItems(JsonNode parent, string key) =>
        parent[key]!.AsArray().OfType<JsonNode>();

    private static IEnumerable<JsonNode> GetFindings(JsonNode group) =>
        GetItems(group, "causes").Concat(GetItems(group, "symptoms"));

    private static string Format(JsonNode finding) =>
        $"{finding["severity"]} {finding["id"]} {finding["member"] ?? "*"}: {finding["cause"]}"
        + (finding["evidence"] is { } evidence ? $" ({evidence})" : "")
        + (finding["detail"] is { } detail ? $": {detail}" : "");
}
