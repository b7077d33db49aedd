using HaAgent.Build.Compilation;

namespace HaAgent.Build.Packaging;

/// <summary>The compiled programs of one architecture.</summary>
/// <param name="Glibc">The oldest glibc on which the programs run. It depends on the build machine.</param>
internal sealed record NativeBuild(TargetArchitecture Target, Version Glibc, IReadOnlyList<BundledPackage> Bundled);
