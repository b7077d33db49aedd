using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Packages;

/// <summary>Runs <c>./build.sh audit</c> with a local list of vulnerabilities.</summary>
[Collection(nameof(NonParallel))]
public class AuditTests
{
    private const string WriteFeeds = """
        cd "$1"
        echo '{"version": "3.0.0", "resources": []}' >empty.json
        cat >feed.json <<END
        {"version": "3.0.0", "resources": [{"@id": "$2/pages.json", "@type": "VulnerabilityInfo/6.7.0"}]}
        END
        cat >pages.json <<END
        [{"@name": "base", "@id": "$2/page.json", "@updated": "2025-01-01T00:00:00Z"}]
        END
        cat >page.json <<END
        {"google.protobuf": [{"url": "$2/advisory", "severity": 0, "versions": "(, $3)"}]}
        END
        """;

    [Theory(Explicit = true)]
    [InlineData("feed.json", "1.0.0", 0, "No NuGet package has a known vulnerability")]
    [InlineData("feed.json", "999.0.0", 1, "NU1901: Package 'Google.Protobuf'")]
    [InlineData("empty.json", "1.0.0", 1, "not scanned")]
    [InlineData("missing.json", "1.0.0", 1, "not scanned")]
    public async Task PassesInCi_OnlyAfterCleanScan(string feed, string fixedVersion, int exitCode, string message)
    {
        await using var server = new StaticWebServer();
        await BuiltPackages.RunScriptAsync(WriteFeeds, server.Root, server.Address, fixedVersion);
        await server.StartAsync();

        string[] command = ["CI=true", Checkout.GetPath("build.sh"), "audit", $"--source={server.Address}/{feed}"];
        var result = await CommandRunner.RunAsync("env", command, TimeSpan.FromMinutes(10));

        Assert.Contains(message, result.Out + result.Err, StringComparison.Ordinal);
        Assert.Equal(exitCode, result.ExitCode);
    }
}
