using HaAgent.Core.Server;
using HaAgent.Postgres.Rejoin;

namespace HaAgent.Postgres.Tests;

/// <summary>
/// The parent directory is not writable, so marker files go to the run directory, which a reboot empties.
/// </summary>
public class A_data_directory_that_is_a_mount_point
{
    private const UnixFileMode ReadAndEnter = UnixFileMode.UserRead | UnixFileMode.UserExecute;

    [Fact]
    public async Task Is_known_after_a_reboot_to_be_half_a_copy_or_half_rewound()
    {
        await using var a = await TestServer.PrimaryAsync();
        var (above, run) = (Path.Combine(a.Folder, "above"), Path.Combine(a.Folder, "run"));
        Directory.CreateDirectory(Path.Combine(above, "b", "base"));
        Directory.CreateDirectory(run);
        File.SetUnixFileMode(above, ReadAndEnter);
        try
        {
            await using var b = await TestServer.OpenAsync(
                "b",
                configuration => configuration["postgresql"]!["data_dir"] = Path.Combine(above, "b"),
                folder: a.Folder,
                runDirectory: run
            );
            Assert.IsType<DataDirectory.Foreign>(b.Server.Latest.Directory);

            new CreationMarker(b.Options).Write("basebackup");
            await RebootAsync(b, run);
            Assert.IsType<DataDirectory.Empty>(b.Server.Latest.Directory);
            TestServer.Succeeds(await b.Server.CloneAsync(new(a.Upstream), TestServer.Stop));

            new RewindMarker(b.Options).Write();
            await RebootAsync(b, run);
            Assert.True(Assert.IsType<DataDirectory.Initialized>(b.Server.Latest.Directory).Damaged);
            var start = await b.Server.StartAsync(
                new(AsPrimary: false, a.Upstream),
                TestServer.In(30),
                TestServer.Soon,
                TestServer.Stop
            );
            Assert.Equal(StartOutcome.Failed, start.Outcome);
            TestServer.Succeeds(await b.Server.DiscardDataDirectoryAsync(DiscardReason.RewindFailed, TestServer.Stop));
            TestServer.Succeeds(await b.Server.CloneAsync(new(a.Upstream), TestServer.Stop));
            await b.StartAsync(asPrimary: false, a.Upstream);
        }
        finally
        {
            File.SetUnixFileMode(above, ReadAndEnter | UnixFileMode.UserWrite);
        }
    }

    private static Task RebootAsync(TestServer server, string run) =>
        server.RestartAgentAsync(() =>
        {
            Assert.NotEmpty(Directory.GetFiles(run));
            Array.ForEach(Directory.GetFiles(run), File.Delete);
            return Task.CompletedTask;
        });
}
