using HaAgent.Core.Node;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Housekeeping;

/// <summary>
/// Saves the <see cref="NodeRecord"/>, and logs the rollbacks that it reveals. The record is a local file that lets
/// this node detect that the DCS or the data directory was restored to an older state.
/// </summary>
/// <remarks>
/// The saver runs independently of the other housekeeping tasks, so that a slow disk cannot delay the renewal of the
/// member's DCS session.
/// </remarks>
internal sealed partial class NodeRecordSaver(INodeRecordFile file, LoopServices loop)
{
    private static readonly TimeSpan FinalSaveTimeout = TimeSpan.FromSeconds(1);

    private readonly RollbackReporter _rollbacks = new(loop.Logger);
    private readonly RepeatFilter _errors = new();
    private NodeRecord _saved = new();
    private Task _saving = Task.CompletedTask;
    private Instant _nextSaveAt;
    private bool _hasFailed;

    public void Load()
    {
        if (file.Read() is { } record)
        {
            _saved = record;
            loop.Node.Apply(new RecordLoaded(record));
        }
    }

    /// <summary>
    /// Starts a save if the record has changed. Changes that are not urgent are saved at most twice per
    /// <c>loop_wait</c>. Called in each iteration of the HA loop.
    /// </summary>
    public void Update(NodeView view)
    {
        _rollbacks.Report(view);
        var record = view.State.Data.Record;
        if (record != _saved && _saving.IsCompleted && (view.At >= _nextSaveAt || IsUrgent(view, record)))
        {
            _nextSaveAt = view.At + (view.Settings.LoopWait / 2);
            _saving = SaveAsync(record);
            loop.Background.Track(_saving);
        }
    }

    /// <summary>Saves the last changes before the agent exits. Gives up after <see cref="FinalSaveTimeout"/>.</summary>
    public async Task FlushAsync()
    {
        var timeout = Task.Delay(FinalSaveTimeout, loop.Clock);
        if (await Task.WhenAny(_saving, timeout) != timeout && loop.Node.State.Data.Record != _saved)
        {
            await Task.WhenAny(SaveAsync(loop.Node.State.Data.Record), timeout);
        }
    }

    /// <summary>
    /// Returns whether the changed record must be saved at once. Every change is urgent, with two exceptions. While the
    /// server runs, WAL and DCS positions and the known members, except for their TLS keys, can wait for the next
    /// periodic save. After a failed save, no change is urgent, so that retries are rate-limited.
    /// </summary>
    private bool IsUrgent(NodeView view, NodeRecord record) =>
        !_hasFailed
        && (
            !view.IsRunning()
            || !GetTlsKeys(record).SequenceEqual(GetTlsKeys(_saved))
            || record with
            {
                HighestPosition = _saved.HighestPosition,
                Acknowledged = record.Acknowledged with { Lsn = _saved.Acknowledged.Lsn },
                Dcs = _saved.Dcs,
                KnownMembers = _saved.KnownMembers,
            } != _saved
        );

    private static IEnumerable<string> GetTlsKeys(NodeRecord record) =>
        record.KnownMembers.Select(member => member.TlsKey).OfType<string>();

    private async Task SaveAsync(NodeRecord record)
    {
        var result = await loop.Faults.EvaluateAsync(
            "the node record",
            () => file.SaveAsync(record, CancellationToken.None),
            StepResult.InternalError
        );
        _hasFailed = !result.Succeeded;
        _saved = _hasFailed ? _saved : record;
        if (_errors.IsNew(_hasFailed ? result.Detail : null))
        {
            NotSaved(loop.Logger, result.Detail);
        }
    }

    [LoggerMessage(
        EventId = 2104,
        Level = LogLevel.Warning,
        Message = "The node record cannot be saved, so a later restore of the data directory may go unnoticed: {Detail}"
    )]
    private static partial void NotSaved(ILogger logger, string detail);
}
