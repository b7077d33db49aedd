using HaAgent.Model.Server;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Processes;

namespace HaAgent.Postgres.Tests.Server.Control;

public class BackendTitleTests
{
    [Theory]
    [InlineData("postgres: demo: postgres app 127.0.0.1(38684) idle", true)]
    [InlineData("postgres: postgres app [local] SELECT", true)]
    [InlineData("postgres: demo: checkpointer", false)]
    [InlineData("postgres: demo: startup recovering 000000010000000000000003", false)]
    [InlineData("postgres: demo: walsender replicator 10.0.0.1(5) streaming 0/3000148", false)]
    [InlineData("postgres: walwriter ", false)]
    [InlineData("postgres: demo: autovacuum worker app", false)]
    [InlineData("postgres: demo: io worker 1", false)]
    [InlineData("postgres: demo: io worker ", false)]
    [InlineData("postgres: demo: walsender ", false)]
    [InlineData("postgres: demo: io workers app [local] idle", true)]
    [InlineData("postgres: demo: archiver app 10.0.0.1(5) COMMIT", true)]
    [InlineData("postgres: demo: autovacuum worker [local]", true)]
    [InlineData("postgres: demo: logical replication apply worker for subscription 16400", true)]
    [InlineData("postgres: demo: pg_cron launcher", true)]
    [InlineData("/usr/lib/postgresql/15/bin/postgres -D /data", false)]
    public void TreatsClientsAndUnknownProcessesAsClients(string title, bool isClient) =>
        Assert.Equal(isClient, BackendTitle.IsClient(title, "demo"));

    [Theory]
    [InlineData("postgres: startup", true)]
    [InlineData("postgres: demo: startup", true)]
    [InlineData("postgres: startup recovering 000000010000000000000003", true)]
    [InlineData("postgres: demo: startup waiting for 000000010000000000000003", true)]
    [InlineData("postgres: demo: startup app 127.0.0.1(38684) idle", false)]
    [InlineData("postgres: demo: startup recovering [local] idle", false)]
    [InlineData("postgres: demo: autovacuum worker app: startup", false)]
    [InlineData("postgres: 15/main: startup recovering 000000010000000000000003", true)]
    [InlineData("postgres: demo: walreceiver", false)]
    public void RecognizesStartupProcess(string title, bool isStartup) =>
        Assert.Equal(isStartup, BackendTitle.IsStartup(title, "demo"));

    [Theory]
    [InlineData(
        "1 client backend to exit",
        ControlState.InProduction,
        "postgres: demo: a a [local] SELECT",
        "postgres: demo: checkpointer"
    )]
    [InlineData(
        "the shutdown checkpoint",
        ControlState.ShuttingDown,
        "postgres: demo: checkpointer",
        "postgres: demo: walsender r x"
    )]
    [InlineData(
        "the shutdown checkpoint to begin; still sending: walsender r 10.0.0.2(5) streaming 0/3000148",
        ControlState.InProduction,
        "postgres: demo: checkpointer",
        "postgres: demo: walsender r 10.0.0.2(5) streaming 0/3000148"
    )]
    [InlineData("the shutdown checkpoint to begin", ControlState.InProduction, "postgres: demo: checkpointer ")]
    [InlineData("its last processes to exit", null)]
    [InlineData("its last processes to exit", ControlState.ShutDown, "postgres: demo: checkpointer ")]
    [InlineData(
        "its last processes to exit: archiver archiving 000000010000000000000003, walsender r x streaming 0/1",
        ControlState.ShutDown,
        "postgres: demo: archiver archiving 000000010000000000000003",
        "postgres: demo: walsender r x streaming 0/1"
    )]
    public void DescribesWhatShutdownWaitsFor(string expected, ControlState? state, params string[] titles) =>
        Assert.Equal(expected, ShutdownBlocker.Find(titles, "demo", state).ToString());

    [Fact]
    public void ReportsUnarchivedSegments_WhenArchiverTitleNamesNoSegment() =>
        Assert.Equal(
            "its last processes to exit; WAL files still to be archived: 7",
            ShutdownBlocker
                .Find(["postgres: demo: archiver"], "demo", ControlState.ShutDown, unarchivedSegments: 7)
                .ToString()
        );

    [Theory]
    [InlineData(
        "a walsender behind the others",
        "2",
        "walsender r x streaming 0/9000000",
        "walsender r y streaming 0/4000000",
        "checkpointer"
    )]
    [InlineData("the only one", "1", "walsender r x streaming 0/9000000", "checkpointer")]
    [InlineData(
        "none if all have the same LSN",
        "",
        "walsender r x streaming 0/9000000",
        "walsender r y streaming 0/9000000"
    )]
    [InlineData("none while a client is connected", "", "walsender r x streaming 0/9000000", "a a [local] SELECT")]
    [InlineData("none without walsenders", "", "checkpointer")]
    [InlineData("none if titles are not updated", "", "walsender r x", "checkpointer")]
    public void FindsWalSendersThatMayBlockShutdown(string description, string pids, params string[] children) =>
        Assert.True(
            pids
                == string.Join(
                    ' ',
                    HungWalSenders
                        .FindCandidates(
                            [.. children.Select((child, i) => new ProcEntry(i + 1, 0, $"postgres: demo: {child}"))],
                            "demo"
                        )
                        .Select(sender => sender.Pid)
                ),
            description
        );
}
