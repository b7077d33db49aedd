using HaAgent.Core.Reasons;
using HaAgent.Model.Formats;

namespace HaAgent.Core.Node;

/// <summary>Finds the DCS keys and the local files that a later version has written.</summary>
/// <remarks>
/// Any of them may forbid a promotion or a deletion, so this node neither wins an election nor repairs its data unless
/// an operator asks for that. A node that holds the lock continues, because no other member has led since it got it.
/// </remarks>
internal static class NewerRecords
{
    public static IEnumerable<NewerRecord> FindAll(NodeView view) =>
        view.State.NewerFiles.Concat((view.Cluster ?? view.State.Dcs.Last)?.GetNewerRecords() ?? []);

    /// <summary>Returns the reason for the first such record, or null if there is none.</summary>
    public static Reason? Check(NodeView view) =>
        FindAll(view).FirstOrDefault() is { } record ? ToReason(record) : null;

    public static Reason ToReason(NewerRecord record) => new(ReasonId.RecordTooNew, new Facts { Text = record.Cause });
}
