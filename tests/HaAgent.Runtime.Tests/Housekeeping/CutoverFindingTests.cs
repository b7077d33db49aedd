using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;
using HaAgent.Model.Settings;
using HaAgent.Runtime.Housekeeping;
using HaAgent.Runtime.Sync;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Housekeeping;

public class CutoverFindingTests
{
    private const int CommitsDelayedEventId = 2076;

    [Theory]
    [InlineData(OperationKind.Upgrade, StepAction.StartPrimary, false)]
    [InlineData(OperationKind.Upgrade, StepAction.FinishUpgrade, true)]
    [InlineData(OperationKind.Restore, StepAction.StartPrimary, true)]
    public void ReportsBlockedCommits_UnlessAReplicaIsBeingLinked(OperationKind kind, StepAction last, bool isReported)
    {
        using var log = new LogLineRecorder();
        var warnings = new SyncWarnings(log);
        warnings.Update(After(kind, StepAction.Commit));
        warnings.Update(After(kind, last));

        Assert.Equal(isReported ? 1 : 0, log.WithEventId(CommitsDelayedEventId).Count);
        Assert.Equal(isReported, Reports(After(kind, last), "commits_blocked"));
    }

    [Theory]
    [InlineData(StepAction.Commit, false)]
    [InlineData(StepAction.StartPrimary, true)]
    public void ReportsUnarchivedWal_OnceThePrimaryHasStarted(StepAction last, bool isReported)
    {
        var given = After(OperationKind.Restore, last)
            .With(view => view with { Postgres = view.Postgres with { UnarchivedWalFiles = 1 } });

        Assert.Equal(isReported, Reports(given, "archive_incomplete"));
    }

    private static bool Reports(Given given, string id) => NodeProblem.Find(given).Any(finding => finding.Id == id);

    private static Given After(OperationKind kind, StepAction last)
    {
        FinishedStep[] finished = [new(new(StepAction.Commit, "a"), new()), new(new(last, "a"), new())];
        var operation = new ClusterOperation(new(kind), Given.Today, ["a"], finished)
        {
            State = OperationState.Running,
        };
        return Given
            .Primary()
            .WithSettings(s => s with { Sync = new(SyncMode.On, IsStrict: true, NodeCount: 1, MaximumLag: null) })
            .WithCluster(c =>
                c with
                {
                    Members = c.Members.RemoveAll(member => member.Name != c.LeaderName),
                    Operations = OperationRecords.None with { Runbook = new(operation) },
                }
            );
    }
}
