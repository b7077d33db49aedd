using System.Text.RegularExpressions;
using HaAgent.EndToEnd.Tests.Examples;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.DcsFailures;

/// <summary>Runs the commands of "Replace etcd members" in docs/configure/etcd.md.</summary>
public sealed class EtcdMemberReplacementTests : ClusterTestBase
{
    private const string Heading = "Replace etcd members";

    [Fact]
    public async Task ReplacesAVoter_WithTheDocumentedCommands()
    {
        using var directory = TempDirectory.Create("member");
        var primary = await StartAsync(
            new ClusterOptions
            {
                Nodes = 1,
                Dcs = TestDcsKind.Etcd,
                DcsMembers = 3,
            }
        );
        var leader = await Cluster.Etcd.GetLeaderAsync();
        var followers = Cluster.Etcd.Members.Where(member => member != leader).ToList();
        var (local, old) = (followers[0], followers[1]);
        var peerUrl = $"http://127.0.0.1:{Ports.Lease()}";
        var page = new DeploymentPage(
            "docs/configure/etcd.md",
            ("https://10.0.0.4:2380", peerUrl),
            ("OLD_ID", await FindMemberIdAsync(local, old.Name)),
            ("LEADER_URL", leader.ClientUrl)
        );

        await old.StopAsync();
        await RunUntilAcceptedAsync(local, page.GetBlock(Heading, "member remove"));
        var settings = await RunUntilAcceptedAsync(local, page.GetBlock(Heading, "member add"));
        await using var added = StartMember(directory, settings, peerUrl);
        var id = await FindMemberIdAsync(local, peerUrl);
        await RunUntilAcceptedAsync(local, page.GetBlock(Heading, "member promote").Replace("NEW_ID", id));

        var members = await ListMembersAsync(local);
        Assert.Equal(
            new[] { leader.Name, local.Name, "node4" }.Order(StringComparer.Ordinal),
            members.Select(fields => fields[2]).Order(StringComparer.Ordinal)
        );
        Assert.DoesNotContain(members, fields => bool.Parse(fields[^1])); // the column "is learner"
        await AssertWritableAsync(primary.Name);
    }

    /// <summary>Starts an empty etcd with the settings that <c>member add</c> has printed.</summary>
    private static ChildProcess StartMember(TempDirectory directory, string settings, string peerUrl)
    {
        var clientUrl = $"http://127.0.0.1:{Ports.Lease()}";
        var environment = new Dictionary<string, string?>
        {
            ["ETCD_DATA_DIR"] = directory.CreateSubdirectory("data"),
            ["ETCD_LISTEN_PEER_URLS"] = peerUrl,
            ["ETCD_LISTEN_CLIENT_URLS"] = clientUrl,
            ["ETCD_ADVERTISE_CLIENT_URLS"] = clientUrl,
        };
        foreach (Match setting in Regex.Matches(settings, "(ETCD_[A-Z_]+)=\"(.*)\""))
        {
            environment[setting.Groups[1].Value] = setting.Groups[2].Value;
        }

        return ChildProcess.Start(
            new(InstalledPrograms.Etcd, []) { LogFile = directory.GetFilePath("etcd.log"), Environment = environment }
        );
    }

    private static async Task<string> FindMemberIdAsync(DcsServer local, string nameOrUrl) =>
        (await ListMembersAsync(local)).Single(fields => fields.Contains(nameOrUrl))[0];

    private static async Task<List<string[]>> ListMembersAsync(DcsServer local)
    {
        var list = await RunUntilAcceptedAsync(local, "etcdctl member list");
        return [.. list.Trim().Split('\n').Select(line => line.Split(", "))];
    }

    /// <summary>Runs commands in the shell of a host that remains, and returns their output.</summary>
    /// <remarks>
    /// etcd refuses a change until its members have been connected for five seconds, and a promotion until the learner
    /// has caught up. Any other failure ends the test.
    /// </remarks>
    private static Task<string> RunUntilAcceptedAsync(DcsServer local, string commands) =>
        Eventually.FindAsync<string>($"etcd accepts {commands}", LongTimeout, async () =>
        {
            var result = await CommandRunner.RunAsync(
                "sh",
                ["-ec", commands],
                LongTimeout,
                environment: new Dictionary<string, string?>
                {
                    ["PATH"] = $"{Path.GetDirectoryName(InstalledPrograms.EtcdCtl)}:/usr/bin:/bin",
                    ["ETCDCTL_ENDPOINTS"] = local.ClientUrl,
                }
            );
            var isTooEarly = Regex.IsMatch(result.Err, "etcdserver: unhealthy cluster|in sync with leader");
            Assert.True(isTooEarly || result.ExitCode == 0, result.Err);
            return result.ExitCode == 0 ? result.Out : null;
        });
}
