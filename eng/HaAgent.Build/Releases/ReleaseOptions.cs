using HaAgent.Build.Compilation;

namespace HaAgent.Build.Releases;

/// <summary>The options of the verb <c>release</c>.</summary>
/// <param name="Address">The URL under which the output will be served, without a final slash.</param>
/// <param name="Output">The absolute path of the directory to create.</param>
internal sealed record ReleaseOptions(string Address, string Output, IReadOnlyList<TargetArchitecture> Targets)
{
    /// <summary>Whether the programs of the last compilation are used, whatever their sources were.</summary>
    public bool NoCompile { get; init; }

    /// <summary>Whether the address is not asked for earlier releases.</summary>
    public bool IsFirst { get; init; }

    /// <summary>The name that the image will have in a registry, without a tag; null if that is unknown.</summary>
    public string? Image { get; init; }

    /// <summary>An image or a root directory of Debian; null for the default of the Containerfile.</summary>
    public string? BaseImage { get; init; }
}
