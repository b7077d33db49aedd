using System.Text.RegularExpressions;
using HaAgent.Core.Node;
using HaAgent.Model.Events;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Events;

/// <summary>Creates the events that concern only this member.</summary>
internal sealed partial class LocalEventWriter(IEventSink sink)
{
    /// <summary>A step that keeps failing is retried every few seconds, but is recorded only this often.</summary>
    private static readonly TimeSpan RepeatInterval = TimeSpan.FromMinutes(10);

    private readonly RepeatFilter _failures = new(RepeatInterval);
    private long _count;

    /// <summary>Returns the text without its numbers, which change while the situation stays the same.</summary>
    public static string RemoveNumbers(string text) => Number().Replace(text, "");

    public ClusterEvent Create(NodeView view, string kind, string message) =>
        new()
        {
            Id = EventIdentity.Create(view.Self, view.Utc.UtcTicks, ++_count),
            Time = view.Utc,
            Member = view.Self.Value,
            Kind = kind,
            Message = message,
            Initiator = EventInitiator.Agent,
        };

    public void Write(NodeView view, string kind, string message, EventInitiator initiator, bool isWarning = false)
    {
        _failures.Forget(kind);
        sink.Record(Create(view, kind, message) with { Initiator = initiator, Warning = isWarning });
    }

    public void Write(NodeView view, string kind, string message, RequestOrigin origin) =>
        sink.Record(Create(view, kind, message).WithOrigin(origin));

    /// <summary>Records a failure, unless the last event of its kind was the same failure and is recent.</summary>
    public void WriteFailure(NodeView view, string kind, string message, EventInitiator initiator)
    {
        if (_failures.IsNew(kind, message, view.At))
        {
            sink.Record(Create(view, kind, message) with { Initiator = initiator, Warning = true });
        }
    }

    [GeneratedRegex("[0-9][0-9A-F/.]*")]
    private static partial Regex Number();
}
