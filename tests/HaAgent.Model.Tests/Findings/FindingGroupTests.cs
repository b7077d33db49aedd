using HaAgent.Model.Findings;
using static HaAgent.Model.Findings.FindingCatalog;

namespace HaAgent.Model.Tests.Findings;

public class FindingGroupTests
{
    [Fact]
    public void ListsTheDeadDiskOfAReplicaBeforeTheWarningsOfClients() =>
        Assert.Equal(
            ["disk_read_only", "client_login"],
            ListCauses(Warning(ClientLogin, "a"), Critical(DiskReadOnly, "b").ForRole(isLeader: false))
        );

    [Fact]
    public void ListsAPossibleCauseFirst_WhenNothingLinksItToTheSymptom() =>
        Assert.Equal(
            ["disk_read_only", "client_login"],
            ListCauses(Critical(ClientLogin, "a"), Critical(DiskReadOnly, "a"))
        );

    [Fact]
    public void ListsCriticalFaultsBeforeWarnings_AndTheSetupLast() =>
        Assert.Equal(
            ["client_login", "backup_missing", "host_down", "single_member"],
            ListCauses(
                Warning(SingleMember, "a"),
                Warning(HostDown, "b"),
                Critical(BackupMissing, "a"),
                Critical(ClientLogin, "a")
            )
        );

    [Fact]
    public void ListsADeadPoolerAsACauseOfItsOwn_AfterAPausedOne() =>
        Assert.Equal(
            ["pooler_paused", "pooler_down"],
            ListCauses(Critical(PoolerDown, "a"), Critical(PoolerPaused, "a"))
        );

    private static Finding Warning(FindingKind kind, string member) =>
        kind.Warning("cause", "advice", command: null).About(member);

    private static Finding Critical(FindingKind kind, string member) =>
        kind.Critical("cause", "advice", command: null).About(member);

    private static IEnumerable<string> ListCauses(params Finding[] findings) =>
        FindingGroup.Create(findings).Select(group => group.Causes[0].Id);
}
