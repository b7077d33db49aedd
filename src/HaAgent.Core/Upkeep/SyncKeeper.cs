using HaAgent.Core.Cluster;
using HaAgent.Core.Cluster.Records;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Replication;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Upkeep;

/// <summary>Executes the synchronous replication plan, one step at a time.</summary>
/// <remarks>
/// It runs independently of the other housekeeping tasks. Commits may be waiting for a failed standby to be replaced,
/// and a task that hangs must not delay that.
/// </remarks>
internal sealed class SyncKeeper(IDcs dcs, IPostgresServer postgres, LoopServices loop)
{
    /// <summary>The backoff after a failed step.</summary>
    private static readonly TimeSpan FailurePause = TimeSpan.FromMilliseconds(500);

    private const string Activity = "a change of the synchronous standbys";

    private readonly SyncWarnings _warnings = new(loop.Logger);
    private string? _complaint;
    private WriteOutcome _lastWrite;

    public void Start(NodeView v)
    {
        _warnings.Look(v);
        if (_warnings.Shortfall != v.State.UpkeepDone.StandbyShortfall)
        {
            loop.Node.Apply(new StandbysCounted(_warnings.Shortfall));
        }

        if (SyncView.Next(v) is { } change)
        {
            _warnings.Expect(v, change);
            loop.Node.Apply(CreateStartEvent(v, change));
            loop.Background.Run(CarryOutAsync(v, change));
        }
    }

    private static SyncStepBegan CreateStartEvent(NodeView v, SyncView.Change change)
    {
        if (change is not SyncView.Change.OfNames names)
        {
            return new SyncStepBegan(v.Cluster?.Sync.Version);
        }

        var isPrimary = v.Sql() is { InRecovery: false };
        return new SyncStepBegan(Overwrites: null, isPrimary ? names.Text : null);
    }

    private async Task CarryOutAsync(NodeView v, SyncView.Change change)
    {
        var isWritten = await loop.Faults.EvaluateAsync(Activity, () => ApplyAsync(v, change), fallback: false);
        await loop.Faults.BackOffAsync(Activity);

        // Report first, because the next step is planned only from a probe that began after this step ended.
        loop.Node.Report(new SyncStepEnded(isWritten, Instant.Now(loop.Clock)));
        postgres.ProbeSoon();
    }

    /// <returns>True if <c>/sync</c> was written.</returns>
    private async Task<bool> ApplyAsync(NodeView v, SyncView.Change change)
    {
        var isWritten = false;
        switch (change)
        {
            case SyncView.Change.OfSync sync:
                Log(v, sync);
                isWritten = await WriteAsync(v, SyncRecordWriter.Write(v.Self, sync.Quorum, sync.Standbys), sync.Over);
                break;
            case SyncView.Change.NoSync none:
                SyncLog.Disabled(loop.Logger);
                isWritten = await WriteAsync(v, value: null, none.Over);
                break;
            case SyncView.Change.OfNames names:
                var set = await postgres.SetCommitNamesAsync(names.Text, CancellationToken.None);
                if (!set.Done)
                {
                    if (set.Detail != _complaint)
                    {
                        SyncLog.NamesNotSet(loop.Logger, set.Detail);
                    }

                    await Task.Delay(FailurePause, loop.Clock);
                }

                _complaint = set.Done ? null : set.Detail;
                break;
        }

        return isWritten;
    }

    private void Log(NodeView v, SyncView.Change.OfSync sync)
    {
        var standbys = string.Join(',', sync.Standbys);
        if (v.Cluster is { Sync.IsActive: false })
        {
            SyncLog.Enabled(loop.Logger);
        }
        else if (v.Settings.Sync.Mode == SyncMode.Quorum)
        {
            SyncLog.Assigned(loop.Logger, v.Self, sync.Quorum, standbys);
        }
        else
        {
            SyncLog.StatusAssigned(loop.Logger, standbys);
        }
    }

    /// <summary>Writes or deletes <c>/sync</c>.</summary>
    /// <returns>Whether the DCS confirmed the write.</returns>
    /// <remarks>
    /// A request with an unknown outcome may still arrive, so no further step can be planned. The same request is
    /// therefore repeated until it has a definite outcome. After that, a delayed request fails its version check. It
    /// also fails once this node has lost the leader lock.
    /// </remarks>
    private async Task<bool> WriteAsync(NodeView v, string? value, DcsVersion over)
    {
        for (var mayArrive = false; ; await Task.Delay(FailurePause, loop.Clock))
        {
            var notAfter = Instant.Min(
                Instant.Now(loop.Clock) + v.Settings.RetryTimeout,
                loop.Node.State.Leadership.Authority.FenceAt
            );

            // An exception does not show that the request was never sent.
            var outcome = await loop.Faults.EvaluateAsync(
                Activity,
                () => dcs.WriteWhileLeadingAsync(DcsRecord.Sync, value, over, notAfter, CancellationToken.None),
                WriteOutcome.Unknown
            );
            Complain(outcome);
            mayArrive |= outcome == WriteOutcome.Unknown;
            if (
                outcome is WriteOutcome.Written or WriteOutcome.Refused
                || !mayArrive
                || !loop.Node.State.Leadership.IsUnbroken
            )
            {
                return outcome == WriteOutcome.Written;
            }
        }
    }

    /// <summary>Logs a failed write. Repeated timeouts and denials are logged only once.</summary>
    private void Complain(WriteOutcome outcome)
    {
        if (outcome == WriteOutcome.Refused)
        {
            SyncLog.WrittenByAnother(loop.Logger);
        }
        else if (outcome != WriteOutcome.Written && outcome != _lastWrite)
        {
            SyncLog.SyncNotWritten(loop.Logger, outcome);
        }

        _lastWrite = outcome;
    }
}
