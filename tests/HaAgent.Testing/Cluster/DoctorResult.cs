using System.Text.Json.Nodes;
using HaAgent.Testing.Processes;

namespace HaAgent.Testing.Cluster;

/// <summary>The result of <c>haagentctl doctor --format json</c>.</summary>
/// <param name="Findings">Each finding as <c>STATUS CHECK MEMBER: MESSAGE</c>, where <c>*</c> is the cluster.</param>
public sealed record DoctorResult(int ExitCode, IReadOnlyList<string> Findings)
{
    /// <summary>The findings that are not OK.</summary>
    public IReadOnlyList<string> Problems =>
        [.. Findings.Where(line => !line.StartsWith("ok ", StringComparison.Ordinal))];

    public static DoctorResult Parse(CommandResult result) =>
        result.Out.StartsWith('{')
            ? Parse(result.ExitCode, result.Out)
            : throw new InvalidOperationException($"haagentctl doctor printed no JSON: {result}");

    public static DoctorResult Parse(int exitCode, string json) =>
        new(
            exitCode,
            [
                .. from finding in JsonNode.Parse(json)!["findings"]!.AsArray()
                select $"{finding["status"]} {finding["check"]} {finding["member"] ?? "*"}: {finding["message"]}",
            ]
        );

    public override string ToString() => string.Join('\n', Findings);
}
