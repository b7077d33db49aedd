using System.Diagnostics;

namespace HaAgent.Model.Cluster;

/// <summary>Describes the outcome of a DCS write for log messages.</summary>
internal static class WriteOutcomeText
{
    public static string Describe(this WriteOutcome outcome) =>
        outcome switch
        {
            WriteOutcome.Written => "the key was written",
            WriteOutcome.Conflict => "the key or its lease has changed in the meantime",
            WriteOutcome.Denied =>
                "the DCS refused the write, because it is out of space, the value is too large or a permission is missing",
            WriteOutcome.Unknown => "the DCS did not confirm the request",
            _ => throw new UnreachableException(),
        };
}
