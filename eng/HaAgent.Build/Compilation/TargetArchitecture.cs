using HaAgent.Build.Common;

namespace HaAgent.Build.Compilation;

/// <summary>A processor architecture for which the native executables are compiled.</summary>
/// <param name="Name">The name in Debian, and in the names of the archives.</param>
/// <param name="GnuName">The name in RPM and in the GNU toolchain.</param>
/// <param name="Runtime">The .NET runtime identifier.</param>
/// <param name="Directory">The directory of the executables.</param>
internal sealed record TargetArchitecture(string Name, string GnuName, string Runtime, string Directory)
{
    /// <summary>The architecture of the build machine.</summary>
    public static TargetArchitecture Amd64 { get; } = new("amd64", "x86_64", "linux-x64", Paths.Published);

    public static TargetArchitecture Arm64 { get; } =
        new("arm64", "aarch64", "linux-arm64", Paths.Published + "-arm64");

    public static IReadOnlyList<TargetArchitecture> All { get; } = [Amd64, Arm64];

    /// <summary>Returns the name of a program from binutils that handles this architecture.</summary>
    public string GetTool(string name) => this == Amd64 ? name : $"{GnuName}-linux-gnu-{name}";
}
