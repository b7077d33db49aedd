using System.Globalization;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.Tests.Systemd;

/// <summary>
/// Checks the settings of the shipped systemd unit, and validates the unit with <c>systemd-analyze</c>.
/// </summary>
[System.Runtime.Versioning.UnsupportedOSPlatform("windows")]
public class SystemdUnitTests
{
    private const string DropIn = "before-systemd-253.conf";

    /// <summary>
    /// systemd before version 253 logs this warning for the unit's <c>Type=</c> line, even if a drop-in overrides the
    /// line.
    /// </summary>
    private const string UnknownTypeWarning = "Failed to parse service type, ignoring: notify-reload";

    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(20);

    private static readonly string UnitDirectory = Path.Join(FindRepository(), "systemd");

    [Theory]
    [InlineData("Type=notify-reload")]
    [InlineData("User=postgres")]
    [InlineData("KillMode=process")]
    [InlineData("RuntimeDirectory=haagent")]
    [InlineData("RuntimeDirectoryPreserve=yes")]
    [InlineData("TimeoutStopSec=infinity")]
    [InlineData("Restart=always")]
    [InlineData("RestartSec=100ms")]
    [InlineData("OOMPolicy=continue")]
    public void HasSettingsThatProtectPostgres(string line) =>
        Assert.Contains(line, File.ReadAllLines(Path.Join(UnitDirectory, "haagent.service")));

    [Fact]
    public async Task IsValid_OnSystemd253OrLater()
    {
        Assert.Equal(
            await SupportsNotifyReloadAsync() ? [] : [UnknownTypeWarning],
            await VerifyUnitAsync(dropIn: null)
        );
    }

    [Fact]
    public async Task IsValidOnOlderSystemd_WithDropIn()
    {
        var dropIn = await File.ReadAllTextAsync(
            Path.Join(UnitDirectory, DropIn),
            TestContext.Current.CancellationToken
        );
        Assert.Equal(await SupportsNotifyReloadAsync() ? [] : [UnknownTypeWarning], await VerifyUnitAsync(dropIn));
        Assert.Contains("\nType=notify\n", dropIn, StringComparison.Ordinal);

        // A deliberate typo proves that systemd reads the drop-in.
        var typoWarnings = await VerifyUnitAsync(
            dropIn.Replace("ExecReload=", "ExecReloaf=", StringComparison.Ordinal)
        );
        Assert.Contains(typoWarnings, warning => warning.Contains("'ExecReloaf'", StringComparison.Ordinal));
    }

    /// <summary>
    /// Runs <c>systemd-analyze verify</c> on the unit in an otherwise empty root directory, and returns the warnings
    /// without their file locations.
    /// </summary>
    private static async Task<IReadOnlyList<string>> VerifyUnitAsync(string? dropIn)
    {
        using var root = TempDirectory.Create("root");
        var units = Directory.CreateDirectory(root.GetFilePath("etc/systemd/system")).FullName;
        foreach (var target in (string[])["sysinit", "basic", "shutdown", "network-online", "multi-user"])
        {
            WriteFile(Path.Join(units, target + ".target"), "[Unit]\nDescription=stub\n");
        }

        foreach (var executable in (string[])["usr/bin/haagent", "bin/kill"])
        {
            WriteFile(root.GetFilePath(executable), "#!/bin/sh\n");
            File.SetUnixFileMode(root.GetFilePath(executable), (UnixFileMode)0b111_101_101);
        }

        File.Copy(Path.Join(UnitDirectory, "haagent.service"), Path.Join(units, "haagent.service"));
        if (dropIn is not null)
        {
            WriteFile(Path.Join(units, "haagent.service.d", DropIn), dropIn);
        }

        var verified = await CommandRunner.RunAsync(
            InstalledPrograms.SystemdAnalyze,
            ["verify", "--root=" + root.Path, "--man=no", "haagent.service"],
            CommandTimeout,
            environment: new Dictionary<string, string?> { ["LC_ALL"] = "C", ["SYSTEMD_LOG_LEVEL"] = "warning" }
        );
        var warnings = verified.Err.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        return
        [
            .. warnings.Select(line =>
                line.StartsWith(root.Path, StringComparison.Ordinal) ? line.Split(": ", 2)[1] : line
            ),
        ];
    }

    private static async Task<bool> SupportsNotifyReloadAsync()
    {
        // The output begins like this: systemd 252 (252.38-1~deb12u1)
        var version = await CommandRunner.RunAsync(InstalledPrograms.SystemdAnalyze, ["--version"], CommandTimeout);
        var fields = version.EnsureSuccess().Out.Split(' ');
        return int.Parse(fields[1].Split('.', '~', '-')[0], CultureInfo.InvariantCulture) >= 253;
    }

    private static void WriteFile(string path, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, text);
    }

    private static string FindRepository()
    {
        var directory = new DirectoryInfo(AppContext.BaseDirectory);
        while (directory is not null && !File.Exists(Path.Join(directory.FullName, "HaAgent.sln")))
        {
            directory = directory.Parent;
        }

        Assert.NotNull(directory);
        return directory.FullName;
    }
}
