using HaAgent.Build.Compilation;

namespace HaAgent.Build.Packaging;

/// <summary>The compiled programs of one architecture.</summary>
internal sealed record NativeBuild(TargetArchitecture Target, IReadOnlyList<BundledPackage> Bundled);
