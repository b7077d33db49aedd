using System.Text.Json.Nodes;
using HaAgent.Testing;
using static HaAgent.EndToEnd.Tests.Packages.BuiltPackages;

namespace HaAgent.EndToEnd.Tests.Packages;

/// <summary>Checks the package files of both architectures without installing them.</summary>
public class PackageFileTests
{
    [Fact(Explicit = true)]
    public async Task DebsPassLintian() =>
        Assert.Equal(
            "",
            await RunScriptAsync(
                "cd \"$1\"; lintian --allow-root --fail-on error,warning --suppress-tags \"$2\" ./*.deb",
                BuiltPackages.Directory,
                // Only a release has a maintainer.
                "bogus-mail-host,bogus-mail-host-in-debian-changelog,root-in-contact"
            )
        );

    [Fact(Explicit = true)]
    public async Task RpmsPassRpmlint() =>
        Assert.Contains(
            "3 packages and 0 specfiles checked; 0 errors, 0 warnings",
            await RunScriptAsync(
                "rpmlint --config \"$2\" \"$1\"/*.rpm",
                BuiltPackages.Directory,
                Checkout.GetPath("packaging/rpm/rpmlint.toml")
            ),
            StringComparison.Ordinal
        );

    [Fact(Explicit = true)]
    public async Task ChecksumsCoverAllFiles()
    {
        var verified = await RunScriptAsync(
            "cd \"$1\"; sha256sum --check --strict SHA256SUMS",
            BuiltPackages.Directory
        );

        // Each architecture has three packages and an SBOM. There are two compatibility packages and the collection.
        Assert.Equal(11, verified.Split('\n').Length);
        Assert.Equal(12, System.IO.Directory.GetFiles(BuiltPackages.Directory).Length);
    }

    [Theory(Explicit = true)]
    [InlineData("amd64")]
    [InlineData("arm64")]
    public async Task ProgramsNeedOnlySymbolsOfGlibc228(string architecture)
    {
        using var directory = TempDirectory.Create("symbols");
        var versions = await RunScriptAsync(
            """
            tar --extract --file "$1" --directory "$2" --strip-components 1
            LC_ALL=C readelf --wide --version-info "$2"/bin/* | grep -oP 'Name: \K\S+(?= +Flags)' | sort -u
            """,
            Find($"*-linux-{architecture}.tar.gz"),
            directory.Path
        );

        Assert.All(versions.Split('\n'), version => Assert.Matches(@"^GLIBC_2\.(1?\d|2[0-8])\b", version));
    }

    [Theory(Explicit = true)]
    [InlineData("amd64", "linux-x64")]
    [InlineData("arm64", "linux-arm64")]
    public async Task SbomListsRuntimeAndLibraries_ButNoBuildTools(string architecture, string runtime)
    {
        var sbom = JsonNode.Parse(await File.ReadAllTextAsync(Find($"*-{architecture}.cdx.json")))!;
        var names = sbom["components"]!.AsArray().Select(component => (string?)component!["name"]).ToList();

        Assert.Contains($"Microsoft.NETCore.App.Runtime.NativeAOT.{runtime}", names);
        Assert.Contains($"Microsoft.AspNetCore.App.Runtime.{runtime}", names);
        Assert.Contains("Npgsql", names);
        Assert.Contains("Google.Protobuf", names); // an indirect dependency
        Assert.Contains("DiffPlex", names); // only haagentctl uses it
        Assert.Contains("lit-html", names); // embedded in the web page
        Assert.DoesNotContain("MinVer", names);
    }
}
