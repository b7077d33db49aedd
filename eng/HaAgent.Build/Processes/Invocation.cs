using System.Collections.Immutable;
using HaAgent.Build.Common;

namespace HaAgent.Build.Processes;

/// <summary>A program to run in a <see cref="ProcessScope"/>. No shell interprets the arguments.</summary>
internal sealed record Invocation(string Program, IReadOnlyList<string> Arguments)
{
    /// <summary>Variables that are added to the inherited environment.</summary>
    public ImmutableDictionary<string, string> Environment { get; init; } = [];

    public string WorkingDirectory { get; init; } = Paths.Root;

    /// <summary>The file that receives standard output and standard error. If null, they go to the console.</summary>
    public string? LogFile { get; init; }

    /// <summary>Whether the program gets only the CPU time that other processes leave unused.</summary>
    public bool IdlePriority { get; init; }

    /// <summary>Whether the processes that the program starts may outlive the scope.</summary>
    public bool MayStartDaemon { get; init; }

    public TimeSpan Timeout { get; init; } = System.Threading.Timeout.InfiniteTimeSpan;
}
