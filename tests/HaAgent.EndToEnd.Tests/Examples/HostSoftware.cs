using System.Runtime.InteropServices;
using System.Text.RegularExpressions;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Postgres;

namespace HaAgent.EndToEnd.Tests.Examples;

/// <summary>
/// Installs the programs that do not come from this machine's packages on a <see cref="DeploymentHost"/>, at the paths
/// that their packages would use.
/// </summary>
/// <param name="postgresMajor">The version of PostgreSQL that the example's paths contain.</param>
/// <param name="consul">The path of Consul's executable, or null if the example does not need it.</param>
internal sealed partial class HostSoftware(int postgresMajor, string? consul)
{
    /// <summary>
    /// The PostgreSQL that runs: the one in <c>HAAGENT_TEST_PG18_BIN</c> if the example names that version, and
    /// otherwise the one that all tests use.
    /// </summary>
    private readonly string _postgres = Environment.GetEnvironmentVariable($"HAAGENT_TEST_PG{postgresMajor}_BIN")
        ?? PostgresInstallation.BinDirectory;

    public HostImage Image =>
        new(["bash", Checkout.GetPath("tests/HaAgent.EndToEnd.Tests/Examples/mount-disk.sh")], [.. Mounts]);

    /// <summary>The options of systemd-nspawn that make the programs visible in the host.</summary>
    private IEnumerable<string> Mounts => new[]
        {
            $"{Path.GetDirectoryName(AgentBinaries.Agent)}:/opt/agent",
            $"{Path.GetDirectoryName(AgentBinaries.Ctl)}:/opt/ctl",
            $"{Path.GetFullPath("../../..", RuntimeEnvironment.GetRuntimeDirectory())}:/opt/dotnet",
            $"{Path.Join(Checkout.RootDirectory, "systemd")}:/opt/units",
            $"{Checkout.GetPath("packaging/examples")}:/usr/share/haagent/examples",
            consul is null ? "" : $"{consul}:/usr/bin/consul",
            // A downloaded PostgreSQL finds its libraries by their absolute paths.
            BinDirectorySuffix().Replace(_postgres, ""),
        }.Where(mount => mount.Length > 0).Select(mount => $"--bind-ro={mount}");

    /// <summary>The script that completes the installation after the first boot.</summary>
    public string InstallScript =>
        $"""
            ln -sf /opt/agent/haagent /opt/ctl/haagentctl /usr/bin
            cp /opt/units/*.service /usr/lib/systemd/system
            mkdir -p /etc/dotnet
            echo /opt/dotnet | tee /etc/dotnet/install_location /etc/dotnet/install_location_x64

            # The managed agent starts in half the time with these settings. See AgentBinaries.
            mkdir -p /usr/lib/systemd/system/service.d
            cat >/usr/lib/systemd/system/service.d/dotnet.conf <<EOF
            [Service]
            Environment=DOTNET_TieredCompilation=1 DOTNET_TC_CallCountThreshold=4000 DOTNET_EnableWriteXorExecute=0
            EOF

            if [[ {_postgres} != /usr/lib/postgresql/{postgresMajor}/bin ]]; then
              rm -rf /usr/lib/postgresql/{postgresMajor}
              mkdir -p /usr/lib/postgresql/{postgresMajor}
              ln -s {_postgres} /usr/lib/postgresql/{postgresMajor}/bin
            fi
            """;

    [GeneratedRegex(@"(/usr/lib/postgresql/\d+)?/bin/?$")]
    private static partial Regex BinDirectorySuffix();
}
