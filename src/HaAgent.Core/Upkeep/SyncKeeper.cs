using HaAgent.Core.Cluster;
using HaAgent.Core.Cluster.Records;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Pump;
using HaAgent.Core.Replication;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using Microsoft.Extensions.Logging;

namespace HaAgent.Core.Upkeep;

/// <summary>
/// Carries out the plan of synchronous replication, one step at a time. Beside the other upkeep, for a disk that hangs there must not keep clients waiting
/// that have lost a standby.
/// </summary>
internal sealed class SyncKeeper(
    IDcs dcs,
    IPostgresServer postgres,
    LiveNode node,
    Background background,
    TimeProvider clock,
    ILogger logger
)
{
    /// <summary>What refuses a step is not helped by a storm.</summary>
    private static readonly TimeSpan FailurePause = TimeSpan.FromMilliseconds(500);

    private const string Activity = "a change of the synchronous standbys";

    private readonly SyncWarnings _warnings = new(logger);
    private string? _complaint;
    private WriteOutcome _lastWrite;

    public void Start(NodeView v)
    {
        _warnings.Look(v);
        if (_warnings.Shortfall != v.State.UpkeepDone.StandbyShortfall)
        {
            node.Apply(new StandbysCounted(_warnings.Shortfall));
        }

        if (SyncView.Next(v) is { } change)
        {
            _warnings.Expect(v, change);
            node.Apply(
                change is SyncView.Change.OfNames { Text: var names }
                    ? new SyncStepBegan(Overwrites: null, v.Sql() is { InRecovery: false } ? names : null)
                    : new SyncStepBegan(v.Cluster?.Sync.Version)
            );
            background.Run(CarryOutAsync(v, change));
        }
    }

    private async Task CarryOutAsync(NodeView v, SyncView.Change change)
    {
        var isWritten = await background.Faults.EvaluateAsync(Activity, () => ApplyAsync(v, change), fallback: false);
        await background.Faults.BackOffAsync(Activity);

        // In this order: only a probe that began after the step shows what is next.
        node.Report(new SyncStepEnded(isWritten, Instant.Now(clock)));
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
                SyncLog.Disabled(logger);
                isWritten = await WriteAsync(v, value: null, none.Over);
                break;
            case SyncView.Change.OfNames names:
                var set = await postgres.SetCommitNamesAsync(names.Text, CancellationToken.None);
                if (!set.Done)
                {
                    if (set.Detail != _complaint)
                    {
                        SyncLog.NamesNotSet(logger, set.Detail);
                    }

                    await Task.Delay(FailurePause, clock);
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
            SyncLog.Enabled(logger);
        }
        else if (v.Settings.Sync.Mode == SyncMode.Quorum)
        {
            SyncLog.Assigned(logger, v.Self, sync.Quorum, standbys);
        }
        else
        {
            SyncLog.StatusAssigned(logger, standbys);
        }
    }

    /// <returns>It was written: the picture will show it.</returns>
    /// <remarks>
    /// A request whose end is not known may still arrive, and nothing must be planned before. So the same one is sent again: when that has ended, the first
    /// one finds another version and changes nothing. Nor does it when this node has lost the leader key.
    /// </remarks>
    private async Task<bool> WriteAsync(NodeView v, string? value, DcsVersion over)
    {
        for (var mayArrive = false; ; await Task.Delay(FailurePause, clock))
        {
            var notAfter = Instant.Min(
                Instant.Now(clock) + v.Settings.RetryTimeout,
                node.State.Leadership.Authority.FenceAt
            );

            // An exception does not show that the request was never sent.
            var outcome = await background.Faults.EvaluateAsync(
                Activity,
                () => dcs.WriteWhileLeadingAsync(DcsRecord.Sync, value, over, notAfter, CancellationToken.None),
                WriteOutcome.Unknown
            );
            Complain(outcome);
            mayArrive |= outcome == WriteOutcome.Unknown;
            if (
                outcome is WriteOutcome.Written or WriteOutcome.Refused
                || !mayArrive
                || !node.State.Leadership.IsUnbroken
            )
            {
                return outcome == WriteOutcome.Written;
            }
        }
    }

    /// <summary>Once for each kind of failure.</summary>
    private void Complain(WriteOutcome outcome)
    {
        if (outcome == WriteOutcome.Refused)
        {
            SyncLog.WrittenByAnother(logger);
        }
        else if (outcome != WriteOutcome.Written && outcome != _lastWrite)
        {
            SyncLog.SyncNotWritten(logger, outcome);
        }

        _lastWrite = outcome;
    }
}
