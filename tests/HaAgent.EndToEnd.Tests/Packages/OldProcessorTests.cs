using HaAgent.Testing;
using HaAgent.Testing.Processes;
using static HaAgent.EndToEnd.Tests.Packages.BuiltPackages;

namespace HaAgent.EndToEnd.Tests.Packages;

/// <summary>Checks the oldest processors that the manual names, and the packages' refusal of older ones.</summary>
public class OldProcessorTests
{
    private const string Qemu64 = "fpu sse sse2 pni cx16 hypervisor lahf_lm";

    /// <remarks>The heap limit avoids a reservation of 256 GB, for which qemu would allocate page tables.</remarks>
    [Theory(Explicit = true)]
    [InlineData("amd64", "x86_64", "Nehalem", "haagent 1.")]
    [InlineData("amd64", "x86_64", "Penryn", "The current CPU is missing")]
    [InlineData("arm64", "aarch64", "cortex-a53", "haagent 1.")]
    public async Task AgentStarts_OnlyOnSupportedProcessor(
        string architecture,
        string qemu,
        string cpu,
        string expected
    )
    {
        using var directory = TempDirectory.Create("processor");
        var output = await RunScriptAsync(
            """
            cd "$1"
            tar --extract --file "$2" --strip-components 1
            ulimit -c 0
            DOTNET_GCHeapHardLimit=10000000 "qemu-$3-static" -cpu "$4" -L "$5" bin/haagent --version 2>&1 || true
            """,
            directory.Path,
            Find($"*-linux-{architecture}.tar.gz"),
            qemu,
            cpu,
            architecture == "arm64" ? await DebianRoots.GetArm64LibrariesAsync() : "/"
        );
        Assert.StartsWith(expected, output, StringComparison.Ordinal);
    }

    [Theory(Explicit = true)]
    [InlineData($"flags\t\t: {Qemu64}", false)]
    [InlineData($"flags\t\t: {Qemu64} ssse3 sse4_1 sse4_2", false)]
    [InlineData($"flags\t\t: {Qemu64} ssse3 sse4_1 sse4_2 popcnt", true)]
    [InlineData("Features\t: fp asimd", true)]
    public async Task PackagesRefuseUnsupportedProcessor(string description, bool isAccepted)
    {
        using var directory = TempDirectory.Create("cpuinfo");
        File.WriteAllText(directory.GetFilePath("cpuinfo"), description + "\n");
        await RunScriptAsync(
            """cd "$1"; dpkg-deb --info "$2" preinst >deb; rpm --query --package --queryformat '%{PREIN}' "$3" >rpm""",
            directory.Path,
            Find("haagent_*_amd64.deb"),
            Find("haagent-*.x86_64.rpm")
        );
        foreach (var package in new[] { "deb", "rpm" })
        {
            const string Script = """cd "$0" && mount --bind cpuinfo /proc/cpuinfo && sh "$1" upgrade""";
            var result = await CommandRunner.RunAsync(
                "unshare",
                ["--mount", "sh", "-c", Script, directory.Path, package],
                TimeSpan.FromMinutes(1)
            );
            Assert.Equal(isAccepted ? 0 : 1, result.ExitCode);
            Assert.Equal(!isAccepted, result.Err.Contains("needs an x86-64-v2 processor", StringComparison.Ordinal));
        }
    }
}
